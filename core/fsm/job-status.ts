import { isParent, type Job, type JobStatus } from "#core/model";
import type { Store } from "#core/store";

/**
 * Derives the status of a job. It is running while it has live allocations, pending while an evaluation is open or
 * nothing has happened yet, and otherwise dead. A system job that is not stopped is always running, and so is a
 * periodic or parameterized one.
 */
export function statusOf(store: Store, job: Job): JobStatus {
  if (store.rollouts.isHeld(job)) return "pending";
  if (job.type === "system") return job.stop ? "dead" : "running";
  const counts = store.allocations.countsOf(job.namespace, job.id);
  if (counts && counts.liveAllocations > 0) return "running";
  if (counts && counts.openEvaluations > 0) return "pending";
  if (isParent(job) && !job.stop) return "running";
  return job.stop || counts ? "dead" : "pending";
}
