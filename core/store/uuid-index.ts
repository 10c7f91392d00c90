import { UUID_BYTES } from "#core/base";
import { Column, type FrozenColumn } from "./column.ts";
import { type KeyedSlots, runEnd, sortedByKey } from "./sorted-slots.ts";
import { UuidBuckets } from "./uuid-buckets.ts";
import type { Walk } from "./walk.ts";

const WORDS = 4;
const DIGITS = "0123456789abcdef";

/** The 128 bits of a UUID as four whole numbers below 2^32. */
export type UuidWords = readonly [number, number, number, number];

const UUID_CHARACTERS = 36;
const DASH = "-".charCodeAt(0);
/** The value of each hexadecimal digit by its character code, and -1 for all other characters. */
const digitValues = Int8Array.from({ length: 128 }, (_, code) => DIGITS.indexOf(charOf(code)));

function charOf(code: number): string {
  return String.fromCharCode(code).toLowerCase();
}

/**
 * Converts a UUID string into words. Returns undefined for any other string. Every report of a node comes through
 * here, so this function creates no intermediate strings.
 */
export function uuidWords(id: string): UuidWords | undefined {
  if (id.length !== UUID_CHARACTERS || !hasDashes(id)) return undefined;
  const words = [wordOf(id, 0, 4), wordOf(id, 9, 14), wordOf(id, 19, 24), wordOf(id, 28, 32)] as const;
  return Math.min(words[0], words[1], words[2], words[3]) < 0 ? undefined : words;
}

function hasDashes(id: string): boolean {
  return id[8] === "-" && id[13] === "-" && id[18] === "-" && id[23] === "-";
}

/** Joins two groups of four hexadecimal digits. Returns -1 if they contain any other character. */
function wordOf(id: string, highAt: number, lowAt: number): number {
  const high = fourDigits(id, highAt);
  const low = fourDigits(id, lowAt);
  return high < 0 || low < 0 ? -1 : high * 0x10000 + low;
}

/** Parses four hexadecimal digits. The result is negative if one of the characters is not such a digit. */
function fourDigits(id: string, from: number): number {
  let value = 0;
  for (let at = from; at < from + 4; at++) value = (value << 4) | (digitValues[id.charCodeAt(at)] ?? -1);
  return value;
}

/** Reads a UUID from the 16 bytes at `at`. */
export function uuidWordsAt(bytes: Uint8Array, at: number): UuidWords {
  const word = (from: number): number =>
    (((bytes[from] as number) << 24) |
      ((bytes[from + 1] as number) << 16) |
      ((bytes[from + 2] as number) << 8) |
      (bytes[from + 3] as number)) >>>
    0;
  return [word(at), word(at + 4), word(at + 8), word(at + 12)];
}

/**
 * Finds slots by UUID and UUIDs by slot, with 24 bytes for each row. Visiting the buckets in turn gives all ids in
 * order.
 */
export class UuidIndex {
  readonly #words = new Column();
  readonly #buckets = new UuidBuckets();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  idAt(slot: number): string {
    return uuidText(this.#words, slot);
  }

  wordsAt(slot: number): UuidWords {
    const word = (at: number): number => this.#words.get(slot * WORDS + at) >>> 0;
    return [word(0), word(1), word(2), word(3)];
  }

  /** Returns the ids of these slots as bytes, one after the other. */
  bytesOf(slots: readonly number[]): Uint8Array {
    const bytes = new DataView(new ArrayBuffer(slots.length * UUID_BYTES));
    for (const [at, slot] of slots.entries())
      for (let word = 0; word < WORDS; word++)
        bytes.setInt32(at * UUID_BYTES + 4 * word, this.#words.get(slot * WORDS + word));
    return new Uint8Array(bytes.buffer);
  }

  find(id: string): number | undefined {
    const words = uuidWords(id);
    return words && this.findWords(words);
  }

  findWords(words: UuidWords): number | undefined {
    for (let position = 0; ; position++) {
      const slot = this.#buckets.find(words[0], words[1], position);
      if (slot === undefined || this.compare(slot, words) === 0) return slot;
    }
  }

  insert(words: UuidWords, slot: number): void {
    this.#words.reserve((slot + 1) * WORDS);
    for (let at = 0; at < WORDS; at++) this.#words.set(slot * WORDS + at, (words[at] as number) | 0);
    this.#buckets.insert(words[0], words[1], slot, (other) => this.compare(other, words) > 0);
    this.#size++;
  }

  /** Stores the ids of consecutive slots, with four words for each. They can be found only after `insertStored`. */
  store(firstSlot: number, words: Int32Array): void {
    this.#words.reserve(firstSlot * WORDS + words.length);
    this.#words.setRange(firstSlot * WORDS, words);
  }

  /** Inserts consecutive slots whose ids have been stored. */
  insertStored(firstSlot: number, count: number): void {
    const { slots, keys: firsts } = this.sorted(firstSlot, count);
    const seconds = this.#wordsOf(slots, 1);
    this.#buckets.insertSorted({ slots, firsts, seconds, compare: (left, right) => this.compareSlots(left, right) });
    this.#size += count;
  }

  /** Orders consecutive slots by their ids. The key of each slot is the first word of its id. */
  sorted(firstSlot: number, count: number): KeyedSlots {
    const slots = new Int32Array(count);
    for (let at = 0; at < count; at++) slots[at] = firstSlot + at;
    const sorted = sortedByKey({ slots, keys: this.#wordsOf(slots, 0) });
    this.#sortEqualKeys(sorted);
    return sorted;
  }

  /** Removes the id of a slot. `idAt` still returns it until the slot gets another id. */
  remove(slot: number): void {
    const [first, second] = [this.#words.get(slot * WORDS) >>> 0, this.#words.get(slot * WORDS + 1) >>> 0];
    if (this.#buckets.remove(first, second, slot)) this.#size--;
  }

  /** Returns the slots whose ids begin with `prefix`, ordered by id. */
  *withPrefix(prefix = "", walk: Walk = {}): Generator<number> {
    const { from, isReversed = false } = walk;
    for (const slot of this.#buckets.near(prefix, walk)) {
      if (prefix !== "" && !this.idAt(slot).startsWith(prefix)) continue;
      if (from !== undefined && (isReversed ? this.idAt(slot) > from : this.idAt(slot) < from)) continue;
      yield slot;
    }
  }

  /** Compares the ids of two slots. */
  compareSlots(left: number, right: number): number {
    for (let at = 0; at < WORDS; at++) {
      const difference = (this.#words.get(left * WORDS + at) >>> 0) - (this.#words.get(right * WORDS + at) >>> 0);
      if (difference !== 0) return difference;
    }
    return 0;
  }

  /** Returns a view of the ids of all slots as they are now, with four words for each slot. */
  freeze(): FrozenColumn {
    return this.#words.freeze();
  }

  /** Compares the id of a slot with another id. */
  compare(slot: number, words: UuidWords): number {
    for (let at = 0; at < WORDS; at++) {
      const difference = (this.#words.get(slot * WORDS + at) >>> 0) - (words[at] as number);
      if (difference !== 0) return difference;
    }
    return 0;
  }

  /** Returns one word of each slot's id. */
  #wordsOf(slots: Int32Array, word: number): Uint32Array {
    const words = new Uint32Array(slots.length);
    for (let at = 0; at < slots.length; at++) words[at] = this.#words.get((slots[at] as number) * WORDS + word);
    return words;
  }

  #sortEqualKeys({ slots, keys }: KeyedSlots): void {
    for (let from = 0, end = 0; from < slots.length; from = end) {
      end = runEnd(keys, from);
      if (end - from > 1) slots.subarray(from, end).sort((left, right) => this.compareSlots(left, right));
    }
  }
}

const digitCodes = Array.from(DIGITS, (digit) => digit.charCodeAt(0));
/** A reusable buffer for the characters of an id. The dashes are never overwritten. */
const characters = Array.from({ length: UUID_CHARACTERS }, () => DASH);

/** Builds the string of an id in one call. Concatenating its parts would create several times as much garbage. */
function uuidText(words: Column, slot: number): string {
  let at = 0;
  for (let word = 0; word < WORDS; word++) {
    const value = words.get(slot * WORDS + word);
    for (let shift = 28; shift >= 0; shift -= 4) {
      if (at === 8 || at === 13 || at === 18 || at === 23) at++;
      characters[at++] = digitCodes[(value >>> shift) & 15] as number;
    }
  }
  return String.fromCharCode(...characters);
}
