import { hasFinishedWork, isSameVersion, type Job } from "#core/model";
import { readAllocation } from "./read-allocation.ts";
import { hasSameSpec } from "./spec.ts";
import type { Store } from "./store.ts";

/**
 * Returns a function that says whether an allocation has completed work that `job` asks for, which must not be done again.
 * Each version of a sysbatch job is new work. So is each version of a batch job, unless only its counts have changed.
 */
export function finishedWorkFinder(store: Store, job: Job): (slot: number) => boolean {
  const { allocations } = store;
  const known = new Map<Job, boolean>();
  return (slot) => {
    const [client, isWanted] = [allocations.clientAt(slot), allocations.desiredAt(slot) === "run"];
    // A stopped allocation is judged by its tasks, because its node may be lost before the last of them has ended.
    if (isWanted ? client !== "complete" : client === "failed") return false;
    const before = allocations.jobAt(slot);
    if (job.type !== "batch") return isWanted && job.type === "sysbatch" && isSameVersion(before, job);
    const isSameWork = known.get(before) ?? (isSameVersion(before, job) || wasOnlyScaled(store, before, job));
    known.set(before, isSameWork);
    return isSameWork && (isWanted || hasFinishedBeforeStop(store, slot));
  };
}

/** Whether a stopped allocation of a batch job had done its work by the time the stop reached its node. */
export function hasFinishedBeforeStop(store: Store, slot: number): boolean {
  const version = store.allocations.versionAt(slot);
  return version.job.type === "batch" && hasFinishedWork(version, readAllocation(store, slot).alloc.taskStates);
}

/**
 * Whether only the counts of the job have changed since `before`. The versions in between are compared too, so that a
 * stop or a revert counts as a change and the job runs again.
 */
function wasOnlyScaled(store: Store, before: Job, job: Job): boolean {
  if (before.createIndex !== job.createIndex) return false;
  const later = store.versionsOf(job.namespace, job.id).filter(({ version }) => version > before.version);
  return [before, ...later].every((version) => differsOnlyInCounts(version, job));
}

/**
 * Whether `job` is known to ask for the same work as `before`, for callers that lack the versions in between. One of
 * those could be a stop, so only the very next version can be recognised as a change of counts.
 */
export function isKnownAsSameWork(before: Job, job: Job): boolean {
  if (isSameVersion(before, job)) return true;
  const isNext = job.createIndex === before.createIndex && job.version === before.version + 1;
  return job.type === "batch" && isNext && differsOnlyInCounts(before, job);
}

function differsOnlyInCounts(one: Job, other: Job): boolean {
  return hasSameSpec(withoutCounts(one), withoutCounts(other));
}

function withoutCounts(job: Job): Job {
  return { ...job, taskGroups: job.taskGroups?.map((group) => ({ ...group, count: 0 })) ?? null };
}
