import type { Job } from "#core/model";
import { groupOf, type Store } from "#core/store";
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
    if (job.type !== "service" || leftBehind(store, [slot], undefined).length === 0) return false;
    const needless = needlessOfJob.get(job) ?? needlessPredecessors(store, job, nowMs);
    needlessOfJob.set(job, needless);
    return !needless.has(store.allocations.idAt(slot));
  };
}

/** Returns the ids of the allocations that were stopped to be replaced, but for which their group has no name left. */
function needlessPredecessors(store: Store, job: Job, nowMs: number): ReadonlySet<string> {
  const { allocations } = store;
  const slots = allocations.ofJob(job.namespace, job.id);
  const rollout = rolloutOf(store, job, slots, nowMs);
  const held = new Map<string, Set<number>>();
  for (const slot of slots) {
    if (!holdsName(store, job, slot) || isOnTrial(rollout, slot)) continue;
    const group = allocations.groupAt(slot);
    held.set(group, (held.get(group) ?? new Set<number>()).add(allocations.columns.nameIndex.get(slot)));
  }
  const vacancies = new Map<string, number>();
  const needless = new Set<string>();
  for (const slot of leftBehind(store, slots, undefined)) {
    const group = allocations.groupAt(slot);
    const vacant = vacancies.get(group) ?? (groupOf(job, group)?.count ?? 0) - (held.get(group)?.size ?? 0);
    if (vacant > 0 && !isOnTrial(rollout, slot)) vacancies.set(group, vacant - 1);
    else needless.add(allocations.idAt(slot));
  }
  return needless;
}
