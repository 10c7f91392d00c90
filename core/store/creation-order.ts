import { assert, sortedLazily } from "#core/base";
import type { Column } from "./column.ts";
import { sortedByKey } from "./sorted-slots.ts";
import { type UuidIndex, type UuidWords, uuidWords } from "./uuid-index.ts";
import type { Walk } from "./walk.ts";

const PART_SLOTS = 512;

/** A part of the order, which has at least one slot. */
interface Part {
  readonly slots: Int32Array;
  length: number;
  /**
   * The namespaces of this part's slots, and possibly of slots that have been removed. A listing of one namespace skips
   * the parts in which that namespace does not occur.
   */
  namespaces: Set<string>;
}

/** The sort key of a slot. It is a copy, because the columns lose these values when the row is removed. */
interface Key {
  readonly createIndex: number;
  readonly id: UuidWords;
}

/** A position in the order: index `at` within the part with the number `part`. It may be the end of the order. */
interface Place {
  readonly part: number;
  readonly at: number;
}

/**
 * The slots of the allocations in the order in which they were created. Allocations from the same log entry are ordered
 * by id. A listing can therefore begin anywhere without looking at the rows before it. Each slot takes about four
 * bytes.
 */
export class CreationOrder {
  readonly #createIndex: Column;
  readonly #ids: UuidIndex;
  readonly #namespaceAt: (slot: number) => string;
  readonly #parts: Part[] = [];

  constructor(createIndex: Column, ids: UuidIndex, namespaceAt: (slot: number) => string) {
    this.#createIndex = createIndex;
    this.#ids = ids;
    this.#namespaceAt = namespaceAt;
  }

  add(slot: number): void {
    const last = this.#parts.at(-1);
    const isLast = last === undefined || this.compare(last.slots[last.length - 1] as number, slot) < 0;
    const { part, at } = isLast ? this.#end() : this.#find((other) => this.compare(other, slot) < 0);
    this.#insert(slot, part, at).namespaces.add(this.#namespaceAt(slot));
  }

  /** Adds consecutive slots. Sorting them first lets most of them be appended without a search. */
  addAll(firstSlot: number, count: number): void {
    const slots = this.#sorted(firstSlot, count);
    const last = this.#parts.at(-1);
    const lastSlot = last?.slots[last.length - 1];
    const earlier =
      lastSlot === undefined ? 0 : countWhile(count, (at) => this.compare(slots[at] as number, lastSlot) < 0);
    for (let at = 0; at < earlier; at++) this.add(slots[at] as number);
    for (let at = earlier; at < count; ) at += this.#append(slots.subarray(at));
  }

  /** Removes a slot. Its row must still have the values with which it was added. */
  remove(slot: number): void {
    const { part, at } = this.#find((other) => this.compare(other, slot) < 0);
    const found = this.#parts[part];
    assert(found?.slots[at] === slot, () => `slot ${slot} is not in the order of creation`);
    found.slots.copyWithin(at, at + 1, found.length--);
    if (found.length === 0) this.#parts.splice(part, 1);
  }

  /**
   * Returns the slots in order. `from` has the form `createIndex.id`. The state may change during the iteration. The
   * caller may then get slots that have been removed in the meantime, but never slots that have been added. With
   * `namespace`, most slots of other namespaces are left out.
   */
  *slots({ from, isReversed = false }: Walk = {}, namespace?: string): Generator<number> {
    const end = this.#parts.at(-1);
    const lastIndex = end === undefined ? 0 : this.#createIndex.get(end.slots[end.length - 1] as number);
    let key = from === undefined ? undefined : keyOf(from);
    for (let isIncluded = true; ; isIncluded = false) {
      const slots = isReversed ? this.#before(key, isIncluded, namespace) : this.#after(key, isIncluded, namespace);
      const last = slots.at(-1);
      if (last === undefined) return;
      key = { createIndex: this.#createIndex.get(last), id: this.#ids.wordsAt(last) };
      for (const slot of slots) {
        if (this.#createIndex.get(slot) > lastIndex) return;
        yield slot;
      }
    }
  }

  /** Works like `slots`, but returns only the given slots. */
  among(slots: readonly number[], { from, isReversed = false }: Walk): Iterable<number> {
    const [key, sign] = [from === undefined ? undefined : keyOf(from), isReversed ? -1 : 1];
    const wanted = key ? slots.filter((slot) => this.#compareWith(slot, key) * sign >= 0) : slots;
    return sortedLazily(wanted, (left, right) => this.compare(left, right) * sign);
  }

  compare(left: number, right: number): number {
    return this.#createIndex.get(left) - this.#createIndex.get(right) || this.#ids.compareSlots(left, right);
  }

  #sorted(firstSlot: number, count: number): Int32Array {
    let sorted = this.#ids.sorted(firstSlot, count);
    // A key has 32 bits, so an index beyond that needs a second round for its higher bits.
    for (let unit = 1, highest = 1; unit <= highest; unit *= 2 ** 32) {
      for (let at = 0; at < count; at++) {
        const index = this.#createIndex.get(sorted.slots[at] as number);
        highest = Math.max(highest, index);
        sorted.keys[at] = index / unit;
      }
      sorted = sortedByKey(sorted);
    }
    return sorted.slots;
  }

  /** Appends as many of the slots as fit into one part, and returns how many these were. */
  #append(slots: Int32Array): number {
    const part = (this.#parts[this.#end().part] ??= emptyPart());
    const count = Math.min(slots.length, PART_SLOTS - part.length);
    for (let at = 0; at < count; at++) {
      part.slots[part.length++] = slots[at] as number;
      part.namespaces.add(this.#namespaceAt(slots[at] as number));
    }
    return count;
  }

  #compareWith(slot: number, { createIndex, id }: Key): number {
    return this.#createIndex.get(slot) - createIndex || this.#ids.compare(slot, id);
  }

  /** Returns the next batch of slots after `key`, or the first batch if there is no key. */
  #after(key: Key | undefined, isIncluded: boolean, namespace: string | undefined): Int32Array {
    const { part, at } = key ? this.#placeOf(key, !isIncluded) : { part: 0, at: 0 };
    const found = this.#nearest(part, 1, namespace);
    return found ? found.slots.slice(found === this.#parts[part] ? at : 0, found.length) : new Int32Array(0);
  }

  /** Returns the batch of slots before `key`, or the last batch if there is no key. The batch is reversed. */
  #before(key: Key | undefined, isIncluded: boolean, namespace: string | undefined): Int32Array {
    const { part, at } = key ? this.#placeOf(key, isIncluded) : { part: this.#parts.length, at: 0 };
    const found = this.#nearest(at > 0 ? part : part - 1, -1, namespace);
    return found ? found.slots.slice(0, found === this.#parts[part] ? at : found.length).reverse() : new Int32Array(0);
  }

  /** Returns the nearest part that may have slots of the namespace, searching from `first` in the direction `step`. */
  #nearest(first: number, step: 1 | -1, namespace: string | undefined): Part | undefined {
    if (namespace === undefined) return this.#parts[first];
    let part = first;
    while (this.#parts[part]?.namespaces.has(namespace) === false) part += step;
    return this.#parts[part];
  }

  /** Returns the position before the slot with this key, or after that slot if `isBehind` is true. */
  #placeOf(key: Key, isBehind: boolean): Place {
    return this.#find((slot) => {
      const difference = this.#compareWith(slot, key);
      return difference < 0 || (isBehind && difference === 0);
    });
  }

  /** Returns the position of the first slot for which `isBefore` is false. */
  #find(isBefore: (slot: number) => boolean): Place {
    const endsBefore = (at: number): boolean => {
      const { slots, length } = this.#parts[at] as Part;
      return isBefore(slots[length - 1] as number);
    };
    // New rows belong in one of the last two parts, so the older parts are usually skipped.
    const older = this.#parts.length - 2;
    const part = countWhile(this.#parts.length, endsBefore, older > 0 && endsBefore(older - 1) ? older : 0);
    const found = this.#parts[part];
    return { part, at: found ? countWhile(found.length, (at) => isBefore(found.slots[at] as number)) : 0 };
  }

  #end(): Place {
    const last = this.#parts.at(-1);
    return last === undefined || last.length === PART_SLOTS
      ? { part: this.#parts.length, at: 0 }
      : { part: this.#parts.length - 1, at: last.length };
  }

  /** Inserts a slot at a position, splitting the part first if it is full. Returns the part that now holds the slot. */
  #insert(slot: number, part: number, at: number): Part {
    const found = (this.#parts[part] ??= emptyPart());
    if (found.length < PART_SLOTS) {
      found.slots.copyWithin(at + 1, at, found.length++);
      found.slots[at] = slot;
      return found;
    }
    const half = PART_SLOTS / 2;
    const slots = new Int32Array(PART_SLOTS);
    slots.set(found.slots.subarray(half));
    found.length = half;
    const known = found.namespaces;
    const namespacesOf = (all: Int32Array): Set<string> =>
      new Set(known.size === 1 ? known : Array.from(all.subarray(0, half), this.#namespaceAt));
    found.namespaces = namespacesOf(found.slots);
    this.#parts.splice(part + 1, 0, { slots, length: half, namespaces: namespacesOf(slots) });
    return at > half ? this.#insert(slot, part + 1, at - half) : this.#insert(slot, part, at);
  }
}

function emptyPart(): Part {
  return { slots: new Int32Array(PART_SLOTS), length: 0, namespaces: new Set() };
}

/**
 * A binary search that returns the first number in [`start`, `end`) for which `isTrue` is false, or `end` if there is
 * none. `isTrue` must be false for all later numbers too.
 */
function countWhile(end: number, isTrue: (at: number) => boolean, start = 0): number {
  let low = start;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isTrue(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function keyOf(from: string): Key {
  const at = from.indexOf(".");
  return { createIndex: Number(from.slice(0, at)), id: uuidWords(from.slice(at + 1)) ?? [0, 0, 0, 0] };
}
