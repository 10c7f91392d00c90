import type { ClientStatus, DesiredStatus } from "#core/model";
import { isNodeLost, isStopping, stopReasons, type Store } from "#core/store";
import { isFinishing, isGivenUp, whereaboutsOf } from "./absence.ts";

export interface Stop {
  readonly slot: number;
  readonly description: string;
  /** Set if the node can no longer report how the allocation ended. */
  readonly clientStatus: ClientStatus | null;
  /** Set if the allocation keeps its desired status, which otherwise becomes `stop`. */
  readonly desiredStatus?: DesiredStatus;
}

/** Stops everything that still runs, because the job was stopped or no longer exists. */
export function stopAll(store: Store, slots: readonly number[]): Stop[] {
  return slots
    .filter((slot) => store.allocations.isLiveAt(slot))
    .map((slot) => stopOf(store, slot, stopReasons.jobStopped));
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
      desiredStatus: store.allocations.desiredAt(slot),
    }));
}

/**
 * Completes the batch allocations whose node was lost after it had reported their work as finished. They remain wanted,
 * so that they count as the record of that work, and so that a node that returns lets their last tasks end as usual.
 */
export function unconfirmedCompletions(store: Store, slots: readonly number[], nowMs: number): Stop[] {
  return slots
    .filter((slot) => store.allocations.isLiveAt(slot) && isGivenUp(store, slot, whereaboutsOf(store, slot, nowMs)))
    .filter((slot) => isFinishing(store, slot))
    .map((slot) => ({ slot, description: stopReasons.finished, clientStatus: "complete", desiredStatus: "run" }));
}
