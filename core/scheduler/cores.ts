import { type Node, TaskCores, type TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import type { Usage } from "#core/store";

const nothing: readonly TaskCores[] = [];

/** A task that needs dedicated processor cores. */
export interface CoreRequest {
  readonly task: string;
  readonly count: number;
}

export function coreRequestsOf(group: TaskGroup): readonly CoreRequest[] {
  return (group.tasks ?? [])
    .map(({ name, resources }) => ({ task: name, count: resources?.cores ?? 0 }))
    .filter(({ count }) => count > 0);
}

/** Adds the CPU capacity of the requested cores, in MHz, to `usage`. */
export function withCoreShares(usage: Usage, requests: readonly CoreRequest[], node: Node): Usage {
  const count = requests.reduce((sum, request) => sum + request.count, 0);
  return { ...usage, cpuMhz: usage.cpuMhz + count * mhzPerCore(node) };
}

/** Gives each task the free cores with the lowest numbers. Returns undefined if too few are free. */
export function assignCores(
  node: Node,
  requests: readonly CoreRequest[],
  isTaken: (core: number) => boolean,
): readonly TaskCores[] | undefined {
  if (requests.length === 0) return nothing;
  const free = freeCores(node, isTaken);
  const assigned = requests.map(({ task, count }) =>
    empty(TaskCores, { task, cores: free.splice(0, count), cpuMhz: count * mhzPerCore(node) }),
  );
  return requests.every(({ count }, at) => assigned[at]?.cores?.length === count) ? assigned : undefined;
}

/** Returns the numbers of the cores that an allocation can still reserve, the lowest first. */
export function freeCores({ nodeResources, reservedResources }: Node, isTaken: (core: number) => boolean): number[] {
  const reserved = new Set(reservedResources?.cpu.reservedCpuCores);
  return (nodeResources?.cpu.reservableCpuCores ?? []).filter((core) => !reserved.has(core) && !isTaken(core));
}

function mhzPerCore({ nodeResources }: Node): number {
  const { cpuShares = 0, totalCpuCores = 0 } = nodeResources?.cpu ?? {};
  return totalCpuCores === 0 ? 0 : Math.floor(cpuShares / totalCpuCores);
}
