const SORTED_AT_ONCE = 64;

/**
 * Returns the items in order, but sorts only as far as they are read. The first page of a long list therefore costs a
 * few comparisons for each item. The items must be distinct. An item may change its place in the order during the
 * iteration without disturbing the order of the others.
 */
export function* sortedLazily<T>(items: readonly T[], compare: (left: T, right: T) => number): Generator<T> {
  const pending = [items];
  for (let part = pending.pop(); part !== undefined; part = pending.pop()) {
    if (part.length <= SORTED_AT_ONCE) {
      yield* part.toSorted(compare);
      continue;
    }
    const pivot = part[part.length >> 1] as T;
    const [before, after]: [T[], T[]] = [[], []];
    for (const item of part) if (item !== pivot) (compare(item, pivot) < 0 ? before : after).push(item);
    pending.push(after, [pivot], before);
  }
}
