import { runEnd } from "./sorted-slots.ts";
import type { Walk } from "./walk.ts";

const BUCKET_BITS = 12;
const BUCKETS = 2 ** BUCKET_BITS;
const BUCKET_HEX_DIGITS = BUCKET_BITS / 4;
const ENTRY_WORDS = 2;
const FIRST_ENTRIES = 4;
const NEARBY_ENTRIES = 16;

interface Bucket {
  /** Pairs of a sort key and a slot, ordered by key. The keys are stored inline, so a search reads only this array. */
  entries: Uint32Array;
  length: number;
}

/** Slots that are ordered by id, with the first two words of each id. */
interface SortedIds {
  readonly slots: Int32Array;
  readonly firsts: Uint32Array;
  readonly seconds: Uint32Array;
  /** Compares the whole ids of any two slots. */
  readonly compare: (left: number, right: number) => number;
}

const noBuckets: readonly (Bucket | undefined)[] = Array.from({ length: BUCKETS }, () => undefined);

/**
 * The slots of a table, ordered by the first 44 bits of their ids. The first 12 bits choose the bucket. In a bucket, a
 * binary search compares the next 32 bits, which very few ids have in common.
 */
export class UuidBuckets {
  readonly #buckets = noBuckets.slice();

  /**
   * Returns a slot whose id has the same first 44 bits as these two words. If there are several, `position` says which
   * of them.
   */
  find(first: number, second: number, position: number): number | undefined {
    const bucket = this.#buckets[bucketOf(first)];
    if (bucket === undefined) return undefined;
    const key = keyOf(first, second);
    const at = lowerBound(bucket, key) + position * ENTRY_WORDS;
    return at < bucket.length && bucket.entries[at] === key ? bucket.entries[at + 1] : undefined;
  }

  /** Adds a slot. Slots with the same key are ordered by `isBefore`, which compares the new slot with another one. */
  insert(first: number, second: number, slot: number, isBefore: (other: number) => boolean): void {
    const bucket = this.#bucketFor(first);
    const key = keyOf(first, second);
    let at = lowerBound(bucket, key);
    while (at < bucket.length && bucket.entries[at] === key && !isBefore(bucket.entries[at + 1] as number))
      at += ENTRY_WORDS;
    if (bucket.length === bucket.entries.length) grow(bucket, 1);
    bucket.entries.copyWithin(at + ENTRY_WORDS, at, bucket.length);
    bucket.entries[at] = key;
    bucket.entries[at + 1] = slot;
    bucket.length += ENTRY_WORDS;
  }

  /**
   * Adds slots that are ordered by id. This visits each bucket only once, whereas single insertions mostly wait for the
   * memory of a bucket that is not in the processor's cache.
   */
  insertSorted(ids: SortedIds): void {
    for (let from = 0, end = 0; from < ids.slots.length; from = end) {
      end = runEnd(ids.firsts, from, 32 - BUCKET_BITS);
      merge(this.#bucketFor(ids.firsts[from] as number), ids, from, end);
    }
  }

  /** Removes a slot. Returns false if it is not here. */
  remove(first: number, second: number, slot: number): boolean {
    const bucket = this.#buckets[bucketOf(first)];
    if (bucket === undefined) return false;
    const key = keyOf(first, second);
    let at = lowerBound(bucket, key);
    while (at < bucket.length && bucket.entries[at] === key && bucket.entries[at + 1] !== slot) at += ENTRY_WORDS;
    if (at >= bucket.length || bucket.entries[at + 1] !== slot) return false;
    bucket.entries.copyWithin(at, at + ENTRY_WORDS, bucket.length);
    bucket.length -= ENTRY_WORDS;
    return true;
  }

  /**
   * Returns the slots whose ids may begin with `prefix`, in order. Only the first three digits are compared. With
   * `from`, the walk begins at the ids that share its first three digits.
   */
  *near(prefix: string, { from, isReversed = false }: Walk = {}): Generator<number> {
    let first = bucketOfDigits(prefix, "0");
    let last = bucketOfDigits(prefix, "f");
    if (from !== undefined && isReversed) last = Math.min(last, bucketOfDigits(from, "f"));
    else if (from !== undefined) first = Math.max(first, bucketOfDigits(from, "0"));
    const step = isReversed ? -1 : 1;
    for (let number = isReversed ? last : first; number >= first && number <= last; number += step) {
      const bucket = this.#buckets[number];
      if (!bucket) continue;
      // Iterate over a copy, because the caller may add or remove slots during the iteration.
      const entries = bucket.entries.slice(0, bucket.length);
      const start = isReversed ? entries.length - 1 : 1;
      for (let at = start; at > 0 && at < entries.length; at += step * ENTRY_WORDS) yield entries[at] as number;
    }
  }

  #bucketFor(first: number): Bucket {
    return (this.#buckets[bucketOf(first)] ??= { entries: new Uint32Array(FIRST_ENTRIES), length: 0 });
  }
}

/** Merges the ids from `start` up to `end` into a bucket. It works backwards, so that no entry moves twice. */
function merge(bucket: Bucket, { slots, firsts, seconds, compare }: SortedIds, start: number, end: number): void {
  const length = bucket.length + (end - start) * ENTRY_WORDS;
  if (length > bucket.entries.length) grow(bucket, end - start);
  const { entries } = bucket;
  let from = bucket.length - ENTRY_WORDS;
  bucket.length = length;
  for (let at = end - 1, to = length - ENTRY_WORDS; at >= start; at--, to -= ENTRY_WORDS) {
    const slot = slots[at] as number;
    const key = keyOf(firsts[at] as number, seconds[at] as number);
    for (; from >= 0; from -= ENTRY_WORDS, to -= ENTRY_WORDS) {
      const otherKey = entries[from] as number;
      const other = entries[from + 1] as number;
      if (otherKey < key || (otherKey === key && compare(other, slot) <= 0)) break;
      entries[to] = otherKey;
      entries[to + 1] = other;
    }
    entries[to] = key;
    entries[to + 1] = slot;
  }
}

function bucketOfDigits(text: string, padding: string): number {
  return Number.parseInt(text.slice(0, BUCKET_HEX_DIGITS).padEnd(BUCKET_HEX_DIGITS, padding), 16);
}

function bucketOf(first: number): number {
  return first >>> (32 - BUCKET_BITS);
}

function keyOf(first: number, second: number): number {
  return ((first << BUCKET_BITS) | (second >>> (32 - BUCKET_BITS))) >>> 0;
}

/**
 * Returns the position of the first entry whose key is not smaller than `key`. Ids are random, so the key says roughly
 * where that is. Searching there first touches much less memory than a search of the whole bucket.
 */
function lowerBound({ entries, length }: Bucket, key: number): number {
  let low = 0;
  let high = length / ENTRY_WORDS;
  const guess = Math.floor((key / 2 ** 32) * high);
  const before = guess - NEARBY_ENTRIES;
  const after = guess + NEARBY_ENTRIES;
  if (before > 0 && (entries[before * ENTRY_WORDS] as number) < key) low = before;
  if (after < high && (entries[after * ENTRY_WORDS] as number) >= key) high = after;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((entries[middle * ENTRY_WORDS] as number) < key) low = middle + 1;
    else high = middle;
  }
  return low * ENTRY_WORDS;
}

/**
 * Grows a bucket by a quarter, or by `countMin` entries if that is more. Doubling would waste memory, because all
 * buckets fill up at about the same time.
 */
function grow(bucket: Bucket, countMin: number): void {
  const count = bucket.entries.length / ENTRY_WORDS;
  const entries = new Uint32Array((count + Math.max(FIRST_ENTRIES, countMin, count >> 2)) * ENTRY_WORDS);
  entries.set(bucket.entries);
  bucket.entries = entries;
}
