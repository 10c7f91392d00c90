/**
 * Decides where an allocation may run, as docs/reference/scheduling.md describes it. The parameter `running` always
 * holds all running allocations.
 */
import {
  type Condition,
  CORES,
  DYNAMIC_PORTS,
  GPU_MEMORY_MIB,
  gpuName,
  isOfGroup,
  type ModelAlloc,
  type ModelGpu,
  type ModelJob,
  type ModelNode,
  type ModelTask,
  sum,
  type PlacementRules,
  type Work,
} from "./region.ts";

export function fits(work: Work, node: ModelNode, running: readonly ModelAlloc[]): boolean {
  return fitsApartFromPorts(work, node, running) && hasPorts(work.group.task, node, running);
}

export function fitsApartFromPorts(work: Work, node: ModelNode, running: readonly ModelAlloc[]): boolean {
  const isFree = (gpu: ModelGpu): boolean =>
    gpu.isHealthy && !running.some((alloc) => alloc.node === node && alloc.gpus.includes(gpuName(gpu)));
  const isAllowed = isOpen(work.job, node) && suits(work, node) && isApart(work, node, running);
  return isAllowed && hasRoom(work, node, running) && areEnough(node.gpus.filter(isFree), work.group.task);
}

/** Whether these GPUs include as many of one suitable model as the task needs. */
export function areEnough(gpus: readonly ModelGpu[], task: ModelTask): boolean {
  return Object.entries(GPU_MEMORY_MIB).some(
    ([name, memoryMib]) =>
      memoryMib >= task.gpuMemoryGib * 1024 && gpus.filter(({ model }) => model === name).length >= task.gpus,
  );
}

/** Whether the node accepts new allocations of the job. */
export function isOpen(job: ModelJob, node: ModelNode): boolean {
  return node.isUp && node.isEligible && isInReach(job, node);
}

function isInReach({ datacenters, pool }: ModelJob, node: ModelNode): boolean {
  const matches = (name: string): boolean =>
    name.endsWith("*") ? node.datacenter.startsWith(name.slice(0, -1)) : node.datacenter === name;
  return datacenters.some(matches) && (pool === "all" || pool === node.pool);
}

/**
 * Whether the node has the datacenter, pool, driver, GPUs and properties that the group needs. Its status and its allocations
 * are ignored.
 */
export function suits(work: Work, node: ModelNode): boolean {
  return isWanted(work, node) && node.hasDriver && areEnough(node.gpus, work.group.task);
}

/** Whether the job's own rules allow the node. It may still lack the driver or the GPUs. */
export function isWanted({ job, group }: Work, node: ModelNode): boolean {
  const constraints = [...job.rules.constraints, ...group.rules.constraints];
  return isInReach(job, node) && constraints.every((each) => meets(node, each));
}

export function meets(node: ModelNode, { property, operand, value }: Condition): boolean {
  return (node[property] === value) === (operand === "=");
}

/** Whether `distinct_hosts` and `distinct_property` allow another allocation on the node. */
export function isApart(work: Work, node: ModelNode, running: readonly ModelAlloc[]): boolean {
  const allows = ({ distinctHosts, distinctProperty }: PlacementRules, others: readonly ModelAlloc[]): boolean => {
    if (distinctHosts && others.some((other) => other.node === node)) return false;
    if (!distinctProperty) return true;
    const { property, limit } = distinctProperty;
    return (
      node[property] !== undefined && others.filter((other) => other.node[property] === node[property]).length < limit
    );
  };
  const ofJob = running.filter(({ job }) => job.id === work.job.id);
  const ofGroup = running.filter((alloc) => isOfGroup(alloc, work));
  return allows(work.job.rules, ofJob) && allows(work.group.rules, ofGroup);
}

/**
 * Whether keeping an allocation would exceed the limit of its `distinct_property` by more than the limit was exceeded
 * before the plan. `before` holds the allocations that ran then.
 */
export function crowds(alloc: ModelAlloc, running: readonly ModelAlloc[], before: readonly ModelAlloc[]): boolean {
  const exceeds = ({ distinctProperty }: PlacementRules, isCounted: (other: ModelAlloc) => boolean): boolean => {
    if (!distinctProperty) return false;
    const { property, limit } = distinctProperty;
    const count = (allocs: readonly ModelAlloc[]): number =>
      allocs.filter((other) => isCounted(other) && other.node[property] === alloc.node[property]).length;
    return alloc.node[property] !== undefined && count([...running, alloc]) > Math.max(limit, count(before));
  };
  return (
    exceeds(alloc.job.rules, ({ job }) => job.id === alloc.job.id) ||
    exceeds(alloc.group.rules, (other) => isOfGroup(other, alloc))
  );
}

export function hasRoom(work: Work, node: ModelNode, running: readonly ModelAlloc[]): boolean {
  const { cpu, memory, disk, cores } = loadWith(work, node, running);
  return cpu <= node.cpu && memory <= node.memory && disk <= node.disk && cores <= CORES.length;
}

/** Returns what the node would use with one more allocation. */
export function loadWith(
  work: Work,
  node: ModelNode,
  running: readonly ModelAlloc[],
): Record<"cpu" | "memory" | "disk" | "cores", number> {
  const tasks = [work, ...running.filter((alloc) => alloc.node === node)].map(({ group }) => group.task);
  return {
    cpu: sum(tasks.map(({ cpu, cores }) => cpu + (cores * node.cpu) / CORES.length)),
    memory: sum(tasks.map(({ memory }) => memory)),
    disk: sum(tasks.map(({ disk }) => disk)),
    cores: sum(tasks.map(({ cores }) => cores)),
  };
}

function hasPorts({ staticPort, dynamicPorts }: ModelTask, node: ModelNode, running: readonly ModelAlloc[]): boolean {
  const isFree = (port: number): boolean =>
    port !== node.reservedPort && !running.some((alloc) => alloc.node === node && alloc.ports.includes(port));
  if (staticPort !== undefined && !isFree(staticPort)) return false;
  return DYNAMIC_PORTS.filter((port) => port !== staticPort && isFree(port)).length >= dynamicPorts;
}

/** Whether two allocations use the same port, core or GPU. */
export function collide(one: ModelAlloc, other: ModelAlloc): boolean {
  if (one.node !== other.node) return false;
  if (one.gpus.some((gpu) => other.gpus.includes(gpu))) return true;
  return one.ports.some((port) => other.ports.includes(port)) || one.cores.some((core) => other.cores.includes(core));
}
