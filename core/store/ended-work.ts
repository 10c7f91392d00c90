import type { Job } from "#core/model";
import type { Store } from "./store.ts";

/** The memory that the ended allocations of one namespace may use before its batch jobs get no new ones. */
export const ENDED_BYTES_MAX = 1024 * 1024 * 1024;
/** Scheduling reports this like an exhausted quota. */
export const ENDED_ALLOCATIONS_REASON = "the ended allocations of the namespace use 1 GiB of the servers' memory";

/**
 * Whether a job may not begin new work until ended allocations of its namespace have been collected. A quota limits only
 * the allocations that run, and a batch job keeps all others, so a team could otherwise fill the servers' memory.
 */
export function isHeldByEndedAllocations(
  { allocations }: Store,
  { type, namespace }: Pick<Job, "type" | "namespace">,
): boolean {
  return type === "batch" && allocations.endedBytes.get(namespace) >= ENDED_BYTES_MAX;
}
