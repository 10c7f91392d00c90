import type { ClientStatus } from "#core/model";
import { isNodeLost, isStopping, type Store } from "#core/store";

export interface Stop {
  readonly slot: number;
  readonly description: string;
  /** `lost` if the node can no longer report how the allocation ended. */
  readonly clientStatus: ClientStatus | null;
  /** Whether the allocation was evicted earlier, and must keep that status. */
  readonly isEvicted?: boolean;
}

export const reasons = {
  notNeeded: "alloc not needed due to job update",
  jobStopped: "alloc not needed due to job update",
  updated: "alloc is being updated due to job update",
  lost: "alloc is lost since its node is down",
  migrated: "alloc is being migrated",
  rescheduled: "alloc was rescheduled because it failed",
  reunited: "alloc not needed due to disconnected client reconnect",
} as const;

/** Stops everything that still runs, because the job was stopped or no longer exists. */
export function stopAll(store: Store, slots: readonly number[]): Stop[] {
  return slots
    .filter((slot) => store.allocations.isLiveAt(slot))
    .map((slot) => stopOf(store, slot, reasons.jobStopped));
}

/** Stops an allocation. It counts as lost if its node cannot report how it ended. */
export function stopOf(store: Store, slot: number, description: string): Stop {
  return { slot, description, clientStatus: isNodeLost(store, slot) ? "lost" : null };
}

/**
 * Finds the allocations that were told to stop before their node fell silent, and marks them as lost. They keep the
 * reason for their stop, because it decides whether they are replaced.
 */
export function unconfirmedStops(store: Store, slots: readonly number[]): Stop[] {
  return slots
    .filter((slot) => isStopping(store, slot) && isNodeLost(store, slot))
    .map((slot) => ({
      ...stopOf(store, slot, store.controlAt(slot).desiredDescription),
      isEvicted: store.allocations.desiredAt(slot) === "evict",
    }));
}
