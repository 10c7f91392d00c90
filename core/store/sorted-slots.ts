const DIGIT_BITS = 11;
const DIGITS = 2 ** DIGIT_BITS;

/** Slots, each with a key at the same position. */
export interface KeyedSlots {
  readonly slots: Int32Array;
  readonly keys: Uint32Array;
}

/**
 * Sorts slots by their keys, and overwrites its argument while doing so. Slots with equal keys keep their order. This
 * is a radix sort, which is several times faster than the built-in sort for many thousands of slots.
 */
export function sortedByKey(unsorted: KeyedSlots): KeyedSlots {
  const { length } = unsorted.slots;
  let [from, to]: [KeyedSlots, KeyedSlots] = [
    unsorted,
    { slots: new Int32Array(length), keys: new Uint32Array(length) },
  ];
  const differing = differingBits(unsorted.keys);
  for (let shift = 0; shift < 32; shift += DIGIT_BITS) {
    if (digitOf(differing, shift) === 0) continue;
    sortByDigit(from, to, shift);
    [from, to] = [to, from];
  }
  return from;
}

function differingBits(keys: Uint32Array): number {
  let bits = 0;
  for (let at = 1; at < keys.length; at++) bits |= (keys[at] as number) ^ (keys[0] as number);
  return bits;
}

function sortByDigit({ slots, keys }: KeyedSlots, sorted: KeyedSlots, shift: number): void {
  const places = firstPlaces(keys, shift);
  for (let at = 0; at < keys.length; at++) {
    const key = keys[at] as number;
    const place = (places[digitOf(key, shift)] as number)++;
    sorted.keys[place] = key;
    sorted.slots[place] = slots[at] as number;
  }
}

/** Returns, for each digit, the number of keys that have a smaller one. */
function firstPlaces(keys: Uint32Array, shift: number): Int32Array {
  const places = new Int32Array(DIGITS + 1);
  for (let at = 0; at < keys.length; at++) (places[digitOf(keys[at] as number, shift) + 1] as number)++;
  for (let digit = 1; digit < DIGITS; digit++) (places[digit] as number) += places[digit - 1] as number;
  return places;
}

function digitOf(key: number, shift: number): number {
  return (key >>> shift) & (DIGITS - 1);
}

/** Returns the position after the run of keys that begins at `from`. The lowest `ignoredBits` bits may differ in a run. */
export function runEnd(keys: Uint32Array, from: number, ignoredBits = 0): number {
  const key = (keys[from] as number) >>> ignoredBits;
  let end = from + 1;
  while (end < keys.length && (keys[end] as number) >>> ignoredBits === key) end++;
  return end;
}
