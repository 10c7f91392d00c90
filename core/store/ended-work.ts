import type { AllocMetric } from "#core/model";
import type { Store } from "./store.ts";

/** The memory that the ended allocations of one namespace may use before its batch jobs begin no new work. */
export const ENDED_BYTES_MAX = 1024 * 1024 * 1024;
/** Scheduling reports this like an exhausted quota. Stored evaluations are recognized by it, so it must not change. */
export const ENDED_ALLOCATIONS_REASON = "the ended allocations of the namespace use too much of the servers' memory";

/**
 * A quota limits only the allocations that run, and a batch job keeps all others until it has finished. Without this
 * limit, a team could fill the servers' memory with them.
 */
export function hasTooManyEndedAllocations({ allocations }: Store, namespace: string): boolean {
  return allocations.endedBytes.get(namespace) >= ENDED_BYTES_MAX;
}

export function isHeldByEndedAllocations({ quotaExhausted }: AllocMetric): boolean {
  return quotaExhausted?.includes(ENDED_ALLOCATIONS_REASON) === true;
}
