import { AllocMetric } from "#core/model";
import { empty } from "#core/schema";
import { ENDED_ALLOCATIONS_REASON, type Store } from "#core/store";
import type { PlaceBatch } from "./batches.ts";

/** Keeps only the replacements of allocations that are still live, and calls `refuse` for each other place. */
export function withoutNewWork(
  store: Store,
  batch: PlaceBatch,
  refuse: (metric: () => AllocMetric) => void,
): PlaceBatch {
  const places = batch.places.filter(({ previous }) => previous !== undefined && store.allocations.isLiveAt(previous));
  for (let count = places.length; count < batch.places.length; count++)
    refuse(() => empty(AllocMetric, { quotaExhausted: [ENDED_ALLOCATIONS_REASON] }));
  return { ...batch, places };
}
