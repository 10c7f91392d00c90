import { isBatchJob, isParent, type Job } from "#core/model";
import type { Store } from "./store.ts";

/** Batch jobs wait at this part of the limit, so that they cannot hold up the services of their namespace. */
const BATCH_SHARE = 0.5;

/**
 * Whether a job must wait until garbage collection has removed ended allocations of its namespace. A quota limits only the
 * allocations that run, so a team could otherwise fill the servers' memory with those that have ended.
 */
export function awaitsCollection(store: Store, job: Job, bytesMax = Infinity): boolean {
  const endedBytes = store.allocations.endedBytes.get(job.namespace);
  return endedBytes >= bytesMax * (isBatchJob(job) ? BATCH_SHARE : 1) && !isParent(job) && !job.stop;
}
