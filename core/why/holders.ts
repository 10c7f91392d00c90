import { shortId } from "#core/base";
import { areRivalUses, type Job, type VolumeUse } from "#core/model";
import { evictablePriority, mayEvict, type Shortage } from "#core/scheduler";
import { rowKey, type Usage } from "#core/store";
import type { Place } from "./situation.ts";

const NAMES_MAX = 3;

/** An allocation that holds a resource that another allocation needs. */
interface Holder {
  readonly job: Job;
  /** The short id of the allocation. */
  readonly id: string;
  readonly amount: number;
}

/** A job, with the total amount of a resource that its allocations hold. */
interface JobShare {
  readonly job: Job;
  amount: number;
}

/**
 * Finds the allocation that holds a port of the node. Returns undefined if none does, which means that the port is
 * free or that the node itself has reserved it.
 */
export function portHolder(place: Place, port: number): Holder | undefined {
  const usesPort = ({ ports }: Usage): number => (ports.some(({ value }) => value === port) ? 1 : 0);
  return holdersOf(place, usesPort)[0];
}

/** Finds an allocation on the node whose use of a volume conflicts with `use`. */
export function volumeHolder(place: Place, use: VolumeUse): Holder | undefined {
  return holdersOf(place, ({ volumes }) => (volumes?.some((other) => areRivalUses(use, other)) ? 1 : 0))[0];
}

/** Finds the allocations on the node that hold any of these device instances, those with the lowest priority first. */
export function deviceHolders(place: Place, instances: readonly string[]): Holder[] {
  const wanted = new Set(instances);
  const holders = holdersOf(place, ({ devices }) => devices?.filter((each) => wanted.has(each)).length ?? 0);
  return holders.sort((one, other) => one.job.priority - other.job.priority);
}

/**
 * Returns the job and allocation of a holder for a message. A holder in another namespace stays anonymous, because the
 * caller might not be allowed to see that namespace.
 */
export function holderName({ job }: Place, holder: Holder): string {
  return holder.job.namespace === job.namespace ? `${holder.job.id}/${holder.id}` : "a job of another namespace";
}

export function holderRemedy({ job }: Place, holder: Holder): string {
  return `free after ${holder.job.namespace === job.namespace ? `job ${holder.job.id}` : "that job"} stops`;
}

/** Says which job or allocation of the same namespace has to end before the node has enough of a resource. */
export function roomRemedy(place: Place, { kind, missing }: Shortage): string {
  const { job, store } = place;
  const priorityMax = evictablePriority(store, job);
  const isOther = (other: Job): boolean => other.id !== job.id && other.namespace === job.namespace;
  // The shortage already assumes that the job evicts everything it may, so evictable allocations are left out.
  const holders = holdersOf(place, (usage) => amountOf(usage, kind)).filter(
    (holder) => isOther(holder.job) && !mayEvict(job, priorityMax, holder.job),
  );
  const single = leastOf(holders.filter(({ amount }) => amount >= missing));
  if (single) return `free after job ${single.job.id} stops (or its allocation ${single.id} ends)`;
  const shares = sharesOf(holders);
  const whole = leastOf(shares.filter(({ amount }) => amount >= missing));
  if (whole) return `free after job ${whole.job.id} stops`;
  return shares.length === 0 ? "add a node, or ask for less" : severalText(shares, missing);
}

function amountOf({ cpuMhz, memoryMib, diskMib, cores }: Usage, kind: Shortage["kind"]): number {
  return { cores: cores?.length ?? 0, cpu: cpuMhz, memory: memoryMib, disk: diskMib }[kind];
}

function holdersOf({ store: { allocations }, slot: node }: Place, amount: (usage: Usage) => number): Holder[] {
  return allocations
    .ofNode(node)
    .filter((slot) => allocations.isLiveAt(slot))
    .map((slot) => ({
      job: allocations.jobAt(slot),
      id: shortId(allocations.idAt(slot)),
      amount: amount(allocations.usageAt(slot)),
    }))
    .filter((holder) => holder.amount > 0);
}

/** Returns the holder whose job has the lowest priority. Ties go to the holder with the smallest amount. */
function leastOf<T extends JobShare | Holder>(all: readonly T[]): T | undefined {
  return all.toSorted((one, other) => one.job.priority - other.job.priority || one.amount - other.amount)[0];
}

function sharesOf(holders: readonly Holder[]): JobShare[] {
  const shares = new Map<string, JobShare>();
  for (const { job, amount } of holders) {
    const key = rowKey(job.namespace, job.id);
    const share = shares.get(key) ?? { job, amount: 0 };
    share.amount += amount;
    shares.set(key, share);
  }
  return [...shares.values()];
}

/** Names enough jobs to cover the missing amount, starting with those that hold the most. */
function severalText(shares: readonly JobShare[], missing: number): string {
  const chosen: string[] = [];
  let left = missing;
  for (const { job, amount } of shares.toSorted((one, other) => other.amount - one.amount)) {
    if (left <= 0) break;
    chosen.push(job.id);
    left -= amount;
  }
  if (left > 0) return "add a node, or ask for less";
  const named = chosen.slice(0, NAMES_MAX).join(", ");
  const others = chosen.length > NAMES_MAX ? ` and ${chosen.length - NAMES_MAX} more` : "";
  return `free after the jobs ${named}${others} stop`;
}
