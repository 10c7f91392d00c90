import type { EncodedResource } from "../encode.ts";

type Resources = ReadonlyMap<string, EncodedResource>;

/**
 * Caches the difference between each pair of resource sets, because thousands of streams may go through the same
 * change.
 */
const found = new WeakMap<Resources, WeakMap<Resources, readonly string[]>>();

/** Returns the names of resources that were added, changed or removed. */
export function changedNames(before: Resources, after: Resources): readonly string[] {
  const known = found.get(before)?.get(after);
  if (known) return known;
  const changed: string[] = [];
  for (const [name, { version }] of after) if (before.get(name)?.version !== version) changed.push(name);
  for (const name of before.keys()) if (!after.has(name)) changed.push(name);
  const pairs = found.get(before) ?? new WeakMap<Resources, readonly string[]>();
  found.set(before, pairs.set(after, changed));
  return changed;
}
