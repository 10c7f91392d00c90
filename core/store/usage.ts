import {
  type AllocatedPortMapping,
  hostVolumeRequests,
  type Task,
  type TaskCores,
  type TaskGroup,
  type VolumeUse,
  volumeUse,
} from "#core/model";
import type { HostPort } from "./port-set.ts";

/** The resources that an allocation takes from its node. */
export interface Usage {
  readonly cpuMhz: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly ports: readonly HostPort[];
  /** The numbers of the processor cores that no other allocation may have. Most allocations ask for none. */
  readonly cores?: readonly number[];
  readonly volumes?: readonly VolumeUse[];
}

interface Sum {
  cpu: number;
  memory: number;
}

/**
 * Returns the most that an allocation of the group uses at any one time, without its ports. Prestart tasks run before
 * the main tasks, poststop tasks after them, and sidecars all the time, so the largest of these three phases counts.
 */
export function groupUsage(group: TaskGroup): Usage {
  const [before, during, after]: [Sum, Sum, Sum] = [emptySum(), emptySum(), emptySum()];
  for (const task of group.tasks ?? []) {
    const { lifecycle } = task;
    if (lifecycle?.hook === "prestart") add(before, task);
    if (lifecycle?.hook === "poststop") add(after, task);
    else if (lifecycle?.hook !== "prestart" || lifecycle.sidecar) add(during, task);
  }
  return {
    cpuMhz: Math.max(before.cpu, during.cpu, after.cpu),
    memoryMib: Math.max(before.memory, during.memory, after.memory),
    diskMib: group.ephemeralDisk?.sizeMb ?? 0,
    ports: [],
  };
}

/** Adds the cores that the tasks of an allocation got to what it uses. */
export function withCores(usage: Usage, taskCores: readonly TaskCores[] | null): Usage {
  if (taskCores === null || taskCores.length === 0) return usage;
  const cpuMhz = taskCores.reduce((sum, each) => sum + each.cpuMhz, usage.cpuMhz);
  return { ...usage, cpuMhz, cores: taskCores.flatMap(({ cores }) => cores ?? []) };
}

/** Adds the host volumes of one instance of a group. Without `nameIndex`, it adds only those that all instances share. */
export function withVolumes(usage: Usage, group: TaskGroup, nameIndex: number | undefined): Usage {
  const requests = hostVolumeRequests(group).filter(({ perAlloc }) => !perAlloc || nameIndex !== undefined);
  return requests.length === 0 ? usage : { ...usage, volumes: requests.map((each) => volumeUse(each, nameIndex ?? 0)) };
}

/** Returns the ports that an allocation uses on its node. */
export function hostPorts(ports: readonly AllocatedPortMapping[] | null): HostPort[] {
  return (ports ?? []).filter(({ value }) => value > 0).map(({ hostIp, value }) => ({ hostIp, value }));
}

function emptySum(): Sum {
  return { cpu: 0, memory: 0 };
}

function add(sum: Sum, { resources }: Task): void {
  sum.cpu += resources?.cpu ?? 0;
  sum.memory += (resources?.memoryMb ?? 0) + (resources?.secretsMb ?? 0);
}
