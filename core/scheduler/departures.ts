import { isMigrating, isNodeLost, stopReasons, type Store } from "#core/store";
import { isFinishing, isGivenUp, isReplacedWhileAbsent, isWindingDown, whereaboutsOf } from "./absence.ts";
import type { Broken } from "./reschedule.ts";
import { type Stop, stopOf } from "./stops.ts";

/** Says which allocations of a job cannot keep running where they are. */
export class Departures {
  readonly #store: Store;
  readonly #broken: Broken;
  readonly #nowMs: number;

  constructor(store: Store, broken: Broken, nowMs: number) {
    this.#store = store;
    this.#broken = broken;
    this.#nowMs = nowMs;
  }

  /** Whether another allocation has to take the place of this one. */
  leaves(slot: number): boolean {
    return this.#broken.now.has(slot) || (this.#store.allocations.isLiveAt(slot) && this.#mustMove(slot));
  }

  #mustMove(slot: number): boolean {
    const place = whereaboutsOf(this.#store, slot, this.#nowMs);
    if (place === "here" || place === "returning")
      return isMigrating(this.#store, slot) && !isWindingDown(this.#store, slot);
    if (isFinishing(this.#store, slot)) return false;
    return isGivenUp(this.#store, slot, place) || isReplacedWhileAbsent(this.#store, slot);
  }

  /** Stops the leaving allocations, except for those that may resume when their node reconnects. */
  stops(leaving: readonly number[]): Stop[] {
    return leaving.filter((slot) => !this.mayReturn(slot)).map((slot) => this.#stop(slot));
  }

  mayReturn(slot: number): boolean {
    const [store, isBroken] = [this.#store, this.#broken.now.has(slot)];
    return !isBroken && whereaboutsOf(store, slot, this.#nowMs) === "absent" && !isMigrating(store, slot);
  }

  /** Returns the allocations whose node is unreachable, but that are not marked as `unknown` yet. */
  newlyAbsent(slots: readonly number[]): number[] {
    const { allocations } = this.#store;
    const isKnown = (slot: number): boolean => allocations.isLiveAt(slot) && allocations.clientAt(slot) !== "unknown";
    return slots.filter((slot) => isKnown(slot) && this.mayReturn(slot));
  }

  #stop(slot: number): Stop {
    if (this.#broken.now.has(slot)) {
      const isLive = this.#store.allocations.isLiveAt(slot);
      const { rescheduled: description } = stopReasons;
      return isLive ? stopOf(this.#store, slot, description) : { slot, description, clientStatus: null };
    }
    return stopOf(this.#store, slot, isNodeLost(this.#store, slot) ? stopReasons.lost : stopReasons.migrated);
  }
}
