import { AllocMetric } from "#core/model";
import { empty } from "#core/schema";
import { ENDED_ALLOCATIONS_REASON, type Store } from "#core/store";
import type { PlaceBatch } from "./batches.ts";

/** Keeps a batch job from beginning new work while the ended allocations of its namespace use too much memory. */
export class HeldWork {
  readonly #store: Store;
  readonly #refused = new Map<string, number>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Keeps only the replacements of allocations that are still live. */
  limitBatch(batch: PlaceBatch): PlaceBatch {
    const { allocations } = this.#store;
    const places = batch.places.filter(({ previous }) => previous !== undefined && allocations.isLiveAt(previous));
    const [{ name }, count] = [batch.group, batch.places.length - places.length];
    if (count > 0) this.#refused.set(name, (this.#refused.get(name) ?? 0) + count);
    return { ...batch, places };
  }

  /** Adds the refused allocations to `failures` and `queued`, and keeps the other reasons that a group has there. */
  reportRefusals(failures: Map<string, AllocMetric>, queued: Map<string, number>): void {
    for (const [group, count] of this.#refused) {
      const [total, known] = [(queued.get(group) ?? 0) + count, failures.get(group) ?? empty(AllocMetric)];
      queued.set(group, total);
      const quotaExhausted = [...(known.quotaExhausted ?? []), ENDED_ALLOCATIONS_REASON];
      failures.set(group, { ...known, quotaExhausted, coalescedFailures: total - 1 });
    }
  }
}
