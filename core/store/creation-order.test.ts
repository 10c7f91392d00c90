import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import { Column } from "./column.ts";
import { CreationOrder } from "./creation-order.ts";
import { UuidIndex, uuidWordsAt } from "./uuid-index.ts";

/** Adds random rows to a `CreationOrder`, and keeps a sorted array of them as the expected result. */
class Rows {
  readonly #createIndex = new Column();
  readonly #ids = new UuidIndex();
  readonly #random = new Prng(5);
  readonly order = new CreationOrder(this.#createIndex, this.#ids, () => "default");
  readonly slots: number[] = [];
  #next = 0;

  add(count: number, indexes: number): void {
    this.#createIndex.reserve(this.#next + count);
    for (let left = count; left > 0; left--) {
      const slot = this.#next++;
      this.#createIndex.set(slot, 1 + this.#random.below(indexes));
      this.#ids.insert(uuidWordsAt(this.#random.bytes(16), 0), slot);
      this.order.add(slot);
      this.slots.push(slot);
    }
    this.slots.sort((left, right) => (this.tokenOf(left) < this.tokenOf(right) ? -1 : 1));
  }

  remove(count: number): void {
    for (let left = count; left > 0; left--) {
      const [slot] = this.slots.splice(this.#random.below(this.slots.length), 1) as [number];
      this.order.remove(slot);
      this.#ids.remove(slot);
      this.#createIndex.set(slot, 0);
    }
  }

  tokenOf(slot: number): string {
    return `${String(this.#createIndex.get(slot)).padStart(5, "0")}.${this.#ids.idAt(slot)}`;
  }
}

describe("the creation order", () => {
  test("is kept while thousands of rows are added and removed", () => {
    const rows = new Rows();
    for (let round = 0; round < 10; round++) {
      rows.add(1000, 50);
      rows.remove(700);
      expect([...rows.order.slots()]).toEqual(rows.slots);
      expect([...rows.order.slots({ isReversed: true })]).toEqual(rows.slots.toReversed());
    }
    rows.remove(rows.slots.length);
    expect([...rows.order.slots()]).toEqual([]);
  });

  test("can be iterated from any row, and from the position of a row that is gone", () => {
    const rows = new Rows();
    rows.add(2000, 40);
    for (const at of [0, 511, 512, 1234, 1999]) {
      const from = rows.tokenOf(rows.slots[at] as number);
      expect([...rows.order.slots({ from })]).toEqual(rows.slots.slice(at));
      expect([...rows.order.slots({ from, isReversed: true })]).toEqual(rows.slots.slice(0, at + 1).reverse());
    }
    const middle = rows.slots.findIndex((slot) => rows.tokenOf(slot) > "00020.8");
    const from = "20.80000000-0000-0000-0000-000000000000";
    expect([...rows.order.slots({ from })]).toEqual(rows.slots.slice(middle));
    expect([...rows.order.slots({ from, isReversed: true })]).toEqual(rows.slots.slice(0, middle).reverse());
  });

  test.each([false, true])("can be iterated while rows are removed (reversed: %s)", (isReversed) => {
    const rows = new Rows();
    rows.add(3000, 40);
    const before = new Set(rows.slots);
    const walk = rows.order.slots({ isReversed });
    const seen = Array.from({ length: 100 }, () => walk.next().value as number);
    rows.remove(1500);
    seen.push(...walk);
    expect(new Set(seen).size).toBe(seen.length);
    expect(rows.slots.filter((slot) => !seen.includes(slot))).toEqual([]);
    expect(seen.filter((slot) => !before.has(slot))).toEqual([]);
  });
});

test.each([1, 2 ** 32 - 10])("batches with indexes from %i on give the same order as single rows", (lowest) => {
  const [createIndex, ids, random] = [new Column(), new UuidIndex(), new Prng(4)];
  const newOrder = (): CreationOrder => new CreationOrder(createIndex, ids, (slot) => `n${slot % 1000}`);
  const [single, batched] = [newOrder(), newOrder()];
  createIndex.reserve(3000);
  for (let slot = 0; slot < 3000; slot++) {
    createIndex.set(slot, lowest + Math.floor(slot / 200) + random.below(4));
    ids.insert(uuidWordsAt(random.bytes(16), 0), slot);
    single.add(slot);
  }
  for (const first of [0, 1000, 2000]) batched.addAll(first, 1000);
  expect([...batched.slots()]).toEqual([...single.slots()]);
  expect([...batched.slots({}, "n500")]).toEqual(expect.arrayContaining([500, 1500, 2500]));
});

test("a walk through one namespace finds its slots, and skips most of the others", () => {
  const [createIndex, ids, random] = [new Column(), new UuidIndex(), new Prng(3)];
  const isRare = (slot: number): boolean => slot % 20_000 === 7000;
  const order = new CreationOrder(createIndex, ids, (slot) => (isRare(slot) ? "rare" : "default"));
  createIndex.reserve(60_000);
  for (let slot = 0; slot < 60_000; slot++) {
    createIndex.set(slot, 1 + Math.floor(slot / 1000));
    ids.insert(uuidWordsAt(random.bytes(16), 0), slot);
    order.add(slot);
  }
  for (const isReversed of [false, true]) {
    const walked = [...order.slots({ isReversed }, "rare")];
    expect(walked.filter(isRare)).toEqual(isReversed ? [47_000, 27_000, 7000] : [7000, 27_000, 47_000]);
    expect(walked.length).toBeLessThan(6000);
  }
  expect([...order.slots({}, "none")]).toEqual([]);
});
