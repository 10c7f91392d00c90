import { isIPv6 } from "node:net";
import { err, ok, type Result } from "#core/base";
import type { qemuPlugin, qemuTask, SettingValues } from "#core/drivers";
import type { LaunchRequest } from "#client/driver/contract";

type QemuConfig = SettingValues<typeof qemuTask>;
export type QemuOptions = SettingValues<typeof qemuPlugin>;
type Granted = Pick<LaunchRequest, "taskName" | "resources" | "cores" | "ports" | "network">;

/**
 * The sockets are in the task's folder. Their paths are relative, because the path of a socket has at most 108 bytes.
 */
export const MONITOR_SOCKET = "qm.sock";
export const GUEST_AGENT_SOCKET = "qa.sock";
const MONITOR = ["-monitor", `unix:${MONITOR_SOCKET},server=on,wait=off`];
const GUEST_AGENT = [
  ["-chardev", `socket,path=${GUEST_AGENT_SOCKET},server=on,wait=off,id=qga0`],
  ["-device", "virtio-serial"],
  ["-device", "virtserialport,chardev=qga0,name=org.qemu.guest_agent.0"],
].flat();
/**
 * Limits the cache of translated code to 48 MiB. By default, the emulator keeps up to 1 GiB, which the task's memory
 * limit does not allow for.
 */
const EMULATION = ["-accel", "tcg,tb-size=48"];
/**
 * The part of the task's memory that the guest does not get: a fixed amount for QEMU itself, and a share for page
 * tables, which grow with the guest.
 */
const OVERHEAD_MB = 128;
const OVERHEAD_PER_MB = 1 / 128;
const MEMORY_MIN_MB = 192;
const PORT_MAX = 65_535;

/** Says why the node does not run a machine with these settings, or returns undefined if it does. */
export function refuseMachine(config: QemuConfig, options: QemuOptions): string | undefined {
  const odd = (["emulator", "machine_type"] as const).find((key) => !/^\w[\w.-]*$/.test(config[key]));
  if (odd !== undefined) return `${odd} may contain only letters, digits, dots, dashes and underscores`;
  if (!isListed(options.emulators_allowlist, config.emulator))
    return `the emulator "${config.emulator}" is not in emulators_allowlist of plugin "qemu"`;
  const flag = config.args.find((word) => word.startsWith("-") && !isListed(options.args_allowlist, word));
  return flag === undefined ? undefined : `"${flag}" is not in args_allowlist of plugin "qemu"`;
}

function isListed(allowlist: readonly string[], name: string): boolean {
  return allowlist.length === 0 || allowlist.includes(name);
}

export function machineArguments(config: QemuConfig, granted: Granted): Result<string[]> {
  const { memoryMb } = granted.resources;
  if (memoryMb < MEMORY_MIN_MB)
    return err("invalid", `a virtual machine needs at least ${MEMORY_MIN_MB} MB; raise memory in the task's resources`);
  const network = networkArguments(config.port_map, granted);
  if (!network.ok) return network;
  const groups = [
    ["-machine", `type=${config.machine_type}`],
    config.accelerator === "tcg" ? EMULATION : ["-accel", config.accelerator, "-cpu", "host"],
    ["-name", `guest=${escaped(granted.taskName)}`],
    ["-m", `${memoryMb - OVERHEAD_MB - Math.ceil(memoryMb * OVERHEAD_PER_MB)}M`],
    granted.cores.length > 0 ? ["-smp", String(granted.cores.length)] : [],
    ["-drive", `file=${escaped(config.image_path)},if=${config.drive_interface},id=image0`],
    ["-nographic"],
    config.graceful_shutdown ? MONITOR : [],
    config.guest_agent ? GUEST_AGENT : [],
    network.value,
    config.args,
  ];
  return ok(groups.flat());
}

/** Escapes commas, which QEMU would otherwise read as the start of the next option. */
function escaped(value: string): string {
  return value.replaceAll(",", ",,");
}

function networkArguments(portMap: QemuConfig["port_map"], granted: Granted): Result<string[]> {
  const rules: string[] = [];
  for (const [label, guestPort] of Object.entries(portMap)) {
    if (!/^[1-9]\d*$/.test(guestPort) || Number(guestPort) > PORT_MAX)
      return err("invalid", `port_map.${label} must be a port from 1 to ${PORT_MAX}`);
    const address = listenAddress(label, granted);
    if (!address.ok) return address;
    rules.push(...["tcp", "udp"].map((protocol) => `hostfwd=${protocol}:${address.value}-:${guestPort}`));
  }
  if (rules.length === 0) return ok([]);
  return ok(["-netdev", `user,id=user.0,${rules.join(",")}`, "-device", "virtio-net,netdev=user.0"]);
}

function listenAddress(label: string, { ports, network }: Granted): Result<string> {
  const port = ports.find((each) => each.label === label);
  if (!port)
    return err("invalid", `port_map names the unknown port "${label}"; declare it in the group's network block`);
  if (network) return ok(`:${port.to}`);
  if (isIPv6(port.hostIp))
    return err(
      "invalid",
      `QEMU forwards only IPv4, but the port "${label}" is on ${port.hostIp}; choose another host_network`,
    );
  return ok(`${port.hostIp}:${port.hostPort}`);
}
