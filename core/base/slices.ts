/** Divides a list into parts with at most `length` items, in the same order. */
export function slicesOf<T>(items: readonly T[], length: number): (readonly T[])[] {
  const count = Math.ceil(items.length / length);
  return Array.from({ length: count }, (_, at) => items.slice(at * length, (at + 1) * length));
}

/**
 * Divides a list into parts whose sizes add up to at most `sizeMax`, in the same order. An item larger than `sizeMax`
 * gets a part of its own.
 */
export function slicesWithin<T>(items: readonly T[], sizeOf: (item: T) => number, sizeMax: number): (readonly T[])[] {
  const parts: T[][] = [];
  let left = 0;
  for (const item of items) {
    const size = sizeOf(item);
    if (parts.length === 0 || size > left) {
      parts.push([]);
      left = sizeMax;
    }
    parts.at(-1)?.push(item);
    left -= size;
  }
  return parts;
}
