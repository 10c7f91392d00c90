import type { EncodedResource } from "../encode.ts";

type Resources = ReadonlyMap<string, EncodedResource>;

/**
 * Caches the difference between each pair of resource sets, because thousands of streams may go through the same
 * change.
 */
const found = new WeakMap<Resources, WeakMap<Resources, readonly string[]>>();

/** Smaller sets are compared again for each stream, which costs less than keeping the result. */
const CACHED_SIZE_MIN = 64;

/** Returns the names of resources that were added, changed or removed. */
export function changedNames(before: Resources, after: Resources): readonly string[] {
  if (after.size < CACHED_SIZE_MIN) return compare(before, after);
  const pairs = found.get(before) ?? new WeakMap<Resources, readonly string[]>();
  const changed = pairs.get(after) ?? compare(before, after);
  found.set(before, pairs.set(after, changed));
  return changed;
}

function compare(before: Resources, after: Resources): readonly string[] {
  const changed: string[] = [];
  for (const [name, { version }] of after) if (before.get(name)?.version !== version) changed.push(name);
  for (const name of before.keys()) if (!after.has(name)) changed.push(name);
  return changed;
}
