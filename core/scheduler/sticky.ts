import { hasStickyDisk } from "#core/model";
import type { Store } from "#core/store";
import type { PlaceBatch } from "./batches.ts";
import type { Fit } from "./fit.ts";
import type { Found } from "./placer.ts";

const PLACES_PER_STEP = 100;

/**
 * Places replacements on the nodes that have their ephemeral disks, if they fit there. This happens before all other
 * placements of the batch, because those might otherwise take the room. The keys of the result are positions in the
 * batch.
 */
export function* placeSticky(
  { allocations }: Store,
  fit: Fit,
  { group, places }: PlaceBatch,
  candidates: readonly number[],
): Generator<undefined, ReadonlyMap<number, Found>, undefined> {
  const found = new Map<number, Found>();
  if (!hasStickyDisk(group)) return found;
  const allowed = new Set(candidates);
  for (const [at, { previous }] of places.entries()) {
    if (at % PLACES_PER_STEP === 0) yield;
    const node = previous === undefined ? undefined : allocations.columns.node.get(previous);
    if (node === undefined || !allowed.has(node) || fit.refuse(node)) continue;
    const scores = [fit.scores(node)];
    const given = fit.give(node);
    if (!("kind" in given)) found.set(at, { ...given, node, scores });
  }
  return found;
}
