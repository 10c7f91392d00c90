import { err, type Result } from "#core/base";
import { listed } from "#core/jobspec";
import { type Job, type Namespace, type Task, type TaskGroup, usedClusters } from "#core/model";
import { allowsCluster, allowsPool } from "#core/scheduler";

const CONTAINER_DRIVERS = new Set(["docker", "podman"]);

/** Refuses a job that uses something which its namespace forbids. */
export function refuseForbidden(namespace: Namespace | undefined, job: Job): Result<never> | undefined {
  const problems = forbiddenUses(namespace, job);
  return problems.length === 0 ? undefined : err("invalid", listed(problems));
}

export function forbiddenUses(namespace: Namespace | undefined, job: Job): string[] {
  const uses = namespace?.capabilities ? lackingCapabilities(namespace.capabilities, job.taskGroups ?? []) : [];
  if (!allowsPool(namespace, job.nodePool)) uses.push(`node pool ${JSON.stringify(job.nodePool)}`);
  uses.push(...forbiddenClusters(namespace, job, "consul"), ...forbiddenClusters(namespace, job, "vault"));
  return uses.map((what) => `used ${what} is not allowed in namespace ${JSON.stringify(job.namespace)}`);
}

function forbiddenClusters(namespace: Namespace | undefined, job: Job, system: "consul" | "vault"): string[] {
  const rules = namespace?.[`${system}Configuration`];
  if (!rules) return [];
  const used = new Set((job.taskGroups ?? []).flatMap((group) => usedClusters(group)[system]));
  return [...used]
    .filter((name) => !allowsCluster(rules, name))
    .map((name) => `${system} cluster ${JSON.stringify(name)}`);
}

function lackingCapabilities(rules: NonNullable<Namespace["capabilities"]>, groups: readonly TaskGroup[]): string[] {
  const drivers = groups.flatMap(({ tasks }) => (tasks ?? []).map(({ driver }) => driver));
  return [
    ...forbidden("task driver", drivers, rules.enabledTaskDrivers, rules.disabledTaskDrivers),
    ...forbidden("network mode", groups.flatMap(networkModesOf), rules.enabledNetworkModes, rules.disabledNetworkModes),
  ];
}

/** Returns the network modes that a group may end up using. A group without a `network` block has the mode `host`. */
function networkModesOf({ networks, tasks }: TaskGroup): string[] {
  const modes = (networks ?? []).map(({ mode }) => mode || "host");
  return modes.length === 0 || tasks?.some(mayLeaveGroupNetwork) ? [...modes, "host"] : modes;
}

/**
 * Whether a container may use a network other than its group's. The node interpolates `network_mode`, and the value may
 * refer to another container, so any value except `none` may lead to the host's network.
 */
function mayLeaveGroupNetwork({ driver, config }: Task): boolean {
  const mode = config?.["network_mode"];
  return CONTAINER_DRIVERS.has(driver) && Boolean(mode) && mode !== "none";
}

/** Lists the used names that are disabled or not enabled. Without a list of enabled names, all count as enabled. */
function forbidden(
  kind: string,
  used: readonly string[],
  enabled: readonly string[] | null,
  disabled: readonly string[] | null,
): string[] {
  const isForbidden = (name: string): boolean =>
    (enabled !== null && enabled.length > 0 && !enabled.includes(name)) || (disabled ?? []).includes(name);
  return [...new Set(used)].filter(isForbidden).map((name) => `${kind} ${JSON.stringify(name)}`);
}
