import {
  type AllocatedPortMapping,
  csiUse,
  isOwnNetwork,
  type Resources,
  type Task,
  type TaskCores,
  taskDeviceNames,
  type TaskDevices,
  type TaskGroup,
  volumeUse,
  type VolumeUse,
} from "#core/model";
import type { HostPort, PortUse } from "./port-set.ts";

/** The resources that an allocation takes from its node. */
export interface Usage {
  readonly cpuMhz: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly ports: readonly HostPort[];
  /** The numbers of the processor cores that no other allocation may have. Most allocations ask for none. */
  readonly cores?: readonly number[];
  /** The names of the device instances that no other allocation may have, as `deviceInstanceName` returns them. */
  readonly devices?: readonly string[];
  readonly volumes?: readonly VolumeUse[];
}

/** Returns the peak usage of an allocation of the group, without its ports. */
export function groupUsage(group: TaskGroup): Usage {
  return {
    cpuMhz: peakOf(group, ({ cpu }) => cpu),
    memoryMib: peakOf(group, ({ memoryMb, secretsMb }) => memoryMb + secretsMb),
    diskMib: group.ephemeralDisk?.sizeMb ?? 0,
    ports: [],
  };
}

/**
 * Returns the largest amount that a group needs in any of its three phases: before, during and after the main tasks.
 * Prestart sidecars count in the first two.
 */
export function peakOf({ tasks }: TaskGroup, amountOf: (resources: Resources, task: Task) => number): number {
  let [before, during, after] = [0, 0, 0];
  for (const task of tasks ?? []) {
    const { lifecycle, resources } = task;
    const amount = resources ? amountOf(resources, task) : 0;
    if (lifecycle?.hook === "prestart") before += amount;
    if (lifecycle?.hook === "poststop") after += amount;
    else if (lifecycle?.hook !== "prestart" || lifecycle.sidecar) during += amount;
  }
  return Math.max(before, during, after);
}

/** Adds the cores that the tasks of an allocation got to what it uses. */
export function withCores(usage: Usage, taskCores: readonly TaskCores[] | null): Usage {
  if (taskCores === null || taskCores.length === 0) return usage;
  const cpuMhz = taskCores.reduce((sum, each) => sum + each.cpuMhz, usage.cpuMhz);
  return { ...usage, cpuMhz, cores: taskCores.flatMap(({ cores }) => cores ?? []) };
}

/** Adds the device instances that the tasks of an allocation got to what it uses. */
export function withDevices(usage: Usage, taskDevices: readonly TaskDevices[] | null): Usage {
  return taskDevices === null ? usage : { ...usage, devices: taskDeviceNames(taskDevices) };
}

/** Adds the volumes of one instance of a group. Without `nameIndex`, it adds only those that all instances share. */
export function withVolumes(usage: Usage, namespace: string, group: TaskGroup, nameIndex: number | undefined): Usage {
  const volumes = Object.values(group.volumes ?? {})
    .filter(({ perAlloc }) => !perAlloc || nameIndex !== undefined)
    .map((each) => (each.type === "csi" ? csiUse(namespace, each, nameIndex ?? 0) : volumeUse(each, nameIndex ?? 0)));
  return volumes.length === 0 ? usage : { ...usage, volumes };
}

/** Returns the ports that an allocation of the group uses on its node. */
export function hostPorts(group: TaskGroup, ports: readonly AllocatedPortMapping[] | null): HostPort[] {
  return (ports ?? [])
    .map(({ hostIp, value }, at) => ({ hostIp, value, use: portUseOf(group, at) }))
    .filter(({ value }) => value > 0);
}

/** Says how a group uses the port at a position among those of its allocations, where static ports come first. */
export function portUseOf({ networks, tasks }: TaskGroup, at: number): PortUse | undefined {
  const network = networks?.[0];
  if (network && isOwnNetwork(network)) return "mapped";
  const port = network?.reservedPorts?.[at];
  if (!port?.value || tasks?.some(publishesPorts)) return undefined;
  return port.ignoreCollision ? "sharing" : "static";
}

/**
 * Whether a driver forwards ports to the task's container. Such a port gets all the traffic, so it cannot be shared.
 * The labels may contain variables, so this may concern any port of the group.
 */
function publishesPorts({ config }: Task): boolean {
  return (config?.["ports"] ?? config?.["port_map"]) !== undefined && config?.["network_mode"] !== "host";
}
