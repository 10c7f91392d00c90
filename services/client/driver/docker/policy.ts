import { usualCapabilities } from "#core/drivers";
import type { TaskMount } from "#client/driver/contract";
import type { ContainerConfig, Launch } from "./setup.ts";

type PolicyInput = Pick<Launch, "name" | "options" | "config">;

const PRIVATE_MODES = ["", "private", "none", "shareable"];
const HARMLESS_PRIORITY_LIMITS: ReadonlyMap<string, number> = new Map([
  ["rtprio", 0],
  ["nice", 20],
]);

/** Says which setting of a task the operator of the node has not allowed, or returns undefined if there is none. */
export function policyViolationOf(
  { name, options, config }: PolicyInput,
  mounts: readonly TaskMount[] = [],
): string | undefined {
  const refuse = (setting: string, option: string): string =>
    `${setting} is not allowed on this node; see ${option} in the agent's plugin "${name}"`;
  const privilege = options.allow_privileged ? undefined : (privilegeIn(config) ?? privilegedMountIn(mounts));
  if (privilege !== undefined) return refuse(privilege, "allow_privileged");
  const allowed = normalised(options.allow_caps);
  const capability = normalised(config.cap_add).find((each) => !covers(allowed, each));
  if (capability !== undefined) return refuse(`the capability ${capability}`, "allow_caps");
  if (config.runtime !== "" && !options.allow_runtimes.includes(config.runtime))
    return refuse(`the runtime "${config.runtime}"`, "allow_runtimes");
  const logging = chosenLogging({ options, config });
  if (logging !== "" && !options.allow_logging_types.includes(logging))
    return refuse(`configuring the logging type "${logging}"`, "allow_logging_types");
  if (options.pids_limit > 0 && config.pids_limit > options.pids_limit)
    return refuse(`pids_limit = ${config.pids_limit}`, "pids_limit");
  // Named volumes need `volumes.enabled`, because their options can refer to any folder of the node.
  const hasVolume =
    config.volume_driver !== "" || [...config.mount, ...config.mounts].some(({ type }) => type === "volume");
  return hasVolume && !options.volumes.enabled ? refuse("a named volume", "volumes.enabled") : undefined;
}

/**
 * Returns the logging type that a task selects or configures, or "" if it accepts the node's. The choice is restricted
 * because the daemon logs as root, with the node's credentials, and to any socket that the options name.
 */
function chosenLogging({ options, config: { logging } }: Omit<PolicyInput, "name">): string {
  return logging.type || (Object.keys(logging.config).length > 0 ? options.logging.type : "");
}

/** Names a setting with which a task could take over the node or another task. */
function privilegeIn(config: ContainerConfig): string | undefined {
  if (config.privileged) return "privileged mode";
  if (config.devices.length > 0) return "the use of devices";
  for (const key of ["pid_mode", "ipc_mode", "uts_mode", "userns_mode", "cgroupns"] as const)
    if (!PRIVATE_MODES.includes(config[key])) return `${key} = "${config[key]}"`;
  if (config.network_mode.includes(":")) return `network_mode = "${config.network_mode}"`;
  // The daemon refuses an IP address that is in use, but not a MAC address, which would take the traffic of its owner.
  if (config.mac_address !== "") return "mac_address";
  // A task with a higher priority can keep the agent and all other tasks from the processors.
  const priority = Object.entries(config.ulimit).find(([name, value]) => raisesPriority(name, value));
  if (priority) return `ulimit.${priority[0]} = "${priority[1]}"`;
  // Podman writes the log to any file that this option names.
  if (Object.keys(config.logging.config).some((key) => /^path\b/i.test(key))) return "a path for logging";
  const option = config.security_opt.find((each) => !/^no-new-privileges(?:[:=]true)?$/.test(each));
  return option === undefined ? undefined : `security_opt "${option}"`;
}

/** The kernel allows nice values down to 20 minus the limit, and real-time priorities up to the limit. */
function raisesPriority(name: string, limits: string): boolean {
  const harmlessMax = HARMLESS_PRIORITY_LIMITS.get(name.toLowerCase().replace(/^rlimit_/, ""));
  return (
    harmlessMax !== undefined && limits.split(":").some((limit) => Number(limit) < 0 || Number(limit) > harmlessMax)
  );
}

function privilegedMountIn(mounts: readonly TaskMount[]): string | undefined {
  const mount = mounts.find(({ isPrivileged }) => isPrivileged);
  return mount && `access to the node's ${mount.hostPath}`;
}

/** Lists every capability of the container, so that the defaults of the daemon do not matter. */
export function capabilitiesOf({ options, config }: PolicyInput): { CapAdd: string[]; CapDrop: string[] } {
  const [allowed, added, dropped] = [
    normalised(options.allow_caps),
    normalised(config.cap_add),
    normalised(config.cap_drop),
  ];
  if (added.includes("ALL") || config.privileged) return { CapAdd: added, CapDrop: dropped };
  const kept = normalised(usualCapabilities).filter((each) => covers(allowed, each) && !covers(dropped, each));
  return { CapAdd: [...new Set([...kept, ...added])], CapDrop: ["ALL"] };
}

function normalised(names: readonly string[]): string[] {
  return names.map((name) => name.toUpperCase().replace(/^CAP_/, ""));
}

function covers(names: readonly string[], name: string): boolean {
  return names.includes("ALL") || names.includes(name);
}
