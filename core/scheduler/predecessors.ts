import type { Job } from "#core/model";
import { groupOf, lacksReplacement, type Store } from "#core/store";
import { holdsName, leftBehind } from "./reconcile.ts";
import { isOnTrial, rolloutOf } from "./rollout.ts";

/**
 * Returns a function that says whether an allocation of a service has ended and still waits for its replacement. Only
 * that allocation records which version the replacement runs, and how many reschedule attempts it has left.
 *
 * Each job is examined once. The function remembers the allocations that are not needed, rather than those that are, so
 * that it also protects an allocation that is lost between two calls.
 */
export function predecessorFinder(store: Store, nowMs: number): (job: Job, slot: number) => boolean {
  const needlessOfJob = new Map<Job, ReadonlySet<string>>();
  return (job, slot) => {
    if (job.type !== "service" || !lacksReplacement(store, slot)) return false;
    const needless = needlessOfJob.get(job) ?? needlessPredecessors(store, job, nowMs);
    needlessOfJob.set(job, needless);
    return !needless.has(store.allocations.idAt(slot));
  };
}

/** Returns the ids of the allocations that were stopped to be replaced, but that their group no longer needs. */
function needlessPredecessors(store: Store, job: Job, nowMs: number): ReadonlySet<string> {
  const { allocations } = store;
  const slots = allocations.ofJob(job.namespace, job.id);
  const rollout = rolloutOf(store, job, slots, nowMs);
  const groups = new Map<string, number[]>();
  for (const slot of slots) {
    const members = groups.get(allocations.groupAt(slot)) ?? [];
    groups.set(allocations.groupAt(slot), members);
    members.push(slot);
  }
  const needless = new Set(slots.filter((slot) => lacksReplacement(store, slot)).map((slot) => allocations.idAt(slot)));
  for (const [group, members] of groups) {
    const holders = members.filter((slot) => holdsName(store, job, slot) && !isOnTrial(rollout, slot));
    const held = new Set(holders.map((slot) => allocations.columns.nameIndex.get(slot)));
    const vacant = Math.max(0, (groupOf(job, group)?.count ?? 0) - held.size);
    for (const slot of leftBehind(store, job, members, rollout).slice(0, vacant))
      needless.delete(allocations.idAt(slot));
  }
  return needless;
}
