/** The region as the model knows it: plain lists, which share nothing with the store and have no indexes or sums. */
export interface Region {
  readonly nodes: ModelNode[];
  /** The allocations that the servers have not stopped, oldest first. */
  allocs: ModelAlloc[];
  /** The allocations that were stopped or evicted on a node that was up. No node of the model reports their end. */
  stopping: ModelAlloc[];
  readonly algorithm: "binpack" | "spread";
  readonly mayEvict: boolean;
}

export interface ModelNode {
  readonly number: number;
  readonly name: string;
  readonly datacenter: string;
  readonly pool: string;
  readonly cpu: number;
  readonly memory: number;
  readonly disk: number;
  rack: string | undefined;
  hasDriver: boolean;
  reservedPort: number | undefined;
  gpus: readonly ModelGpu[];
  isUp: boolean;
  isEligible: boolean;
}

/** The models of GPUs, with their memory. */
export const GPU_MEMORY_MIB = { small: 4096, large: 16_384 };

export interface ModelGpu {
  readonly model: keyof typeof GPU_MEMORY_MIB;
  readonly id: string;
  readonly isHealthy: boolean;
}

export function gpuName({ model, id }: ModelGpu): string {
  return `acme/gpu/${model}[${id}]`;
}

/** Every node has these cores and dynamic ports. The lists are short, so that nodes often run out of them. */
export const CORES = [0, 1, 2, 3];
export const DYNAMIC_PORTS = [20_000, 20_001, 20_002, 20_003];

export type Property = "datacenter" | "rack" | "name";

export interface Condition {
  readonly property: Property;
  readonly operand: "=" | "!=";
  readonly value: string;
}

export interface ModelSpread {
  readonly property: Property;
  readonly weight: number;
  readonly targets: readonly { readonly value: string; readonly percent: number }[];
}

/** The placement rules that a job and each of its groups can have. */
export interface PlacementRules {
  readonly constraints: readonly Condition[];
  readonly affinities: readonly (Condition & { readonly weight: number })[];
  readonly spreads: readonly ModelSpread[];
  readonly distinctHosts: boolean;
  readonly distinctProperty: { readonly property: Property; readonly limit: number } | undefined;
}

/** Any change of a task replaces its allocations. */
export interface ModelTask {
  readonly cpu: number;
  readonly memory: number;
  readonly disk: number;
  readonly cores: number;
  readonly staticPort: number | undefined;
  readonly dynamicPorts: number;
  /** The number of GPUs, which must all be of one model, and the memory that each of them needs. */
  readonly gpus: number;
  readonly gpuMemoryGib: number;
}

export interface ModelGroup {
  readonly name: string;
  readonly count: number;
  readonly task: ModelTask;
  readonly rules: PlacementRules;
  /** Whether a failed allocation is replaced at once. Otherwise it is never replaced. */
  readonly reschedules: boolean;
}

/** One version of a job. */
export interface ModelJob {
  readonly id: string;
  readonly type: "service" | "batch" | "system" | "sysbatch";
  readonly priority: number;
  readonly datacenters: readonly string[];
  readonly pool: string;
  readonly rules: PlacementRules;
  readonly groups: readonly ModelGroup[];
  readonly isStopped: boolean;
}

/** A group in one version of its job. */
export interface Work {
  job: ModelJob;
  group: ModelGroup;
}

export interface ModelAlloc extends Work {
  /** The slot by which plans name the allocation. It is known once the allocation has been written. */
  slot: number;
  readonly nameIndex: number;
  readonly node: ModelNode;
  readonly ports: readonly number[];
  readonly cores: readonly number[];
  readonly gpus: readonly string[];
  status: "running" | "failed" | "complete";
}

export function isRunning({ status }: ModelAlloc): boolean {
  return status === "running";
}

export function isOfGroup(alloc: ModelAlloc, { job, group }: Work): boolean {
  return alloc.job.id === job.id && alloc.group.name === group.name;
}

export function isSystem({ type }: Pick<ModelJob, "type">): boolean {
  return type === "system" || type === "sysbatch";
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
