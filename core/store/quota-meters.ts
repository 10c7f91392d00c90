import type { Job, QuotaAmounts, QuotaResources, Resources, Task, TaskGroup } from "#core/model";
import { peakOf } from "./usage.ts";

/**
 * An upper bound for limits and for the charge of one allocation. It keeps sums within the range of exact integers,
 * however much a job asks for.
 */
export const QUOTA_AMOUNT_MAX = 2 ** 31;

/** Measures one resource that allocations use, in the whole region or in one node pool. */
export interface Meter {
  readonly name: string;
  /** This is empty for the whole region. */
  readonly pool: string;
  /** This is `Infinity` for an unlimited resource, and 0 for a forbidden one. */
  readonly limit: number;
  readonly amountOf: (resources: Resources, task: Task) => number;
  /** Whether tasks hold the resource even while they do not run, so that the amounts of all tasks add up. */
  readonly isHeldThroughout?: boolean;
}

/** One amount for each meter of a quota, in the order of the meters. */
export type Charge = readonly number[];

export function metersOf(limits: QuotaResources): Meter[] {
  return [...metersIn("", limits), ...(limits.nodePools ?? []).flatMap((pool) => metersIn(pool.nodePool, pool))];
}

export function meterName(resource: string, pool: string): string {
  return pool === "" ? resource : `${resource} in node pool ${pool}`;
}

/**
 * Returns the largest amount that a configured limit allows. A limit of 0 is unlimited; a negative one allows nothing.
 */
export function allowedBy(limit = 0): number {
  return limit === 0 ? Infinity : Math.max(0, limit);
}

/**
 * Returns what one allocation of the group is charged on a meter. A job in the pool `all` may run on the nodes of any
 * pool, so it counts in each of them.
 */
export function measure(meter: Meter, { nodePool }: Job, group: TaskGroup): number {
  const { pool, amountOf, isHeldThroughout } = meter;
  if (pool !== "" && nodePool !== pool && nodePool !== "all") return 0;
  const amount = isHeldThroughout
    ? (group.tasks ?? []).reduce((sum, task) => sum + (task.resources ? amountOf(task.resources, task) : 0), 0)
    : peakOf(group, (resources, task) => Math.max(0, amountOf(resources, task)));
  return Math.min(QUOTA_AMOUNT_MAX, amount);
}

function metersIn(pool: string, limits: QuotaAmounts): Meter[] {
  const meter = (resource: string, limit: number, amountOf: Meter["amountOf"]): Meter => ({
    name: meterName(resource, pool),
    pool,
    limit: allowedBy(limit),
    amountOf,
  });
  return [
    meter("cpu", limits.cpu, ({ cpu }) => cpu),
    meter("cores", limits.cores, ({ cores }) => cores),
    meter("memory", limits.memoryMb, ({ memoryMb, secretsMb }) => memoryMb + secretsMb),
    meter("memory_max", limits.memoryMaxMb, memoryMaxOf),
    meter("secrets", limits.secretsMb, ({ secretsMb }) => secretsMb),
    ...(limits.devices ?? []).map(({ name, count }) => ({
      ...meter(`device ${name}`, count, (resources) => deviceCount(resources, name)),
      isHeldThroughout: true,
    })),
  ];
}

/** Returns the maximum memory that a task may use. With `memory_max = -1`, it is unlimited. */
function memoryMaxOf({ memoryMb, memoryMaxMb, secretsMb }: Resources, task: Task): number {
  return memoryMaxMb < 0 ? Infinity : Math.max(memoryMb + secretsMb, memoryMaxMb, hardLimitMb(task));
}

/**
 * Returns the `memory_hard_limit` with which a container can raise its limit. A string that is not an integer counts as
 * unlimited, because the node could interpolate it to any amount.
 */
function hardLimitMb({ config }: Task): number {
  const written = config?.["memory_hard_limit"] ?? 0;
  const amount = typeof written === "string" ? Number(written) : written;
  return typeof amount === "number" && Number.isInteger(amount) ? amount : Infinity;
}

/**
 * Counts the requested devices that could match the device name `limited`. Vague requests count too, or a job could
 * bypass the limit on one model by asking for any `gpu`.
 */
function deviceCount({ devices }: Resources, limited: string): number {
  const parts = deviceParts(limited);
  return (devices ?? [])
    .filter(({ name }) => deviceParts(name).every((part, at) => !part || !parts[at] || part === parts[at]))
    .reduce((sum, { count }) => sum + Math.max(0, count), 0);
}

/** Returns the vendor, the type and the model. A name of one word is a type. */
function deviceParts(name: string): string[] {
  return name.includes("/") ? name.split("/") : ["", name];
}

export function addCharge(sum: number[], charge: Charge, times: number): void {
  for (let at = 0; at < charge.length; at++) sum[at] = (sum[at] ?? 0) + times * (charge[at] ?? 0);
}
