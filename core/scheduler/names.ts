import type { Store } from "#core/store";

/** Returns the lowest name indexes that are not in use. */
export function freeNames(count: number, used: ReadonlySet<number>, first = 0): number[] {
  const names: number[] = [];
  for (let index = first; names.length < count; index++) if (!used.has(index)) names.push(index);
  return names;
}

/**
 * Orders the names so that the allocations in `previous` are replaced under their own names, if these are among
 * `names`.
 */
export function ownNamesFirst(
  { allocations: { columns } }: Store,
  names: readonly number[],
  previous: readonly number[],
): readonly number[] {
  if (previous.length === 0) return names;
  const left = new Set(names);
  const own = previous.map((slot) => {
    const name = columns.nameIndex.get(slot);
    return left.delete(name) ? name : undefined;
  });
  const others = [...left].values();
  return names.map((_, at) => own[at] ?? (others.next().value as number));
}
