import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { ByteStore, RECORD_BYTES_MAX } from "./byte-store.ts";

const LENGTHS = [1, 9, 150, 700, 4096, 4097];

/** Returns a record that is identical to the others of its length except for up to 300 random bytes. */
function similarRecord(random: Prng): Uint8Array {
  const record = new Uint8Array(LENGTHS[random.below(LENGTHS.length)] as number).fill(7);
  const [from, count] = [random.below(record.length), [0, 1, 5, 300][random.below(4)] as number];
  const isScattered = random.below(2) === 0;
  for (let at = 0; at < count; at++) record[isScattered ? random.below(record.length) : from + at] = random.below(256);
  return record;
}

test("records stay intact, in frozen views too, while similar ones are added and freed", () => {
  const [random, store] = [new Prng(1), new ByteStore()];
  const held = Array.from({ length: 200 }, () => ({ address: 0, record: new Uint8Array(0) as Uint8Array }));
  for (let round = 0; round < 30; round++) {
    const [view, before] = [store.freeze(), [...held]];
    for (let step = 0; step < 300; step++) {
      const [at, record] = [random.below(held.length), similarRecord(random)];
      store.free(held[at]?.address ?? 0);
      held[at] = { address: store.put(record), record };
      store.recycle();
    }
    expect(held.filter(({ address, record }) => Buffer.compare(store.get(address), record) !== 0)).toEqual([]);
    expect(before.filter(({ address, record }) => Buffer.compare(view.get(address), record) !== 0)).toEqual([]);
  }
});

test("a record that differs from an earlier one in a few bytes takes only 16 bytes", () => {
  const store = new ByteStore();
  const [, second = 0, third = 0] = [1, 2, 3].map((time) => store.put(new Uint8Array(200).fill(time, 50, 54)));
  expect(8 * (third - second)).toBe(16);
});

test("the memory of a base is used again when its last patch has been freed", () => {
  const store = new ByteStore();
  const addresses = [1, 2].map((time) => store.put(new Uint8Array(200).fill(time, 50, 54)));
  for (const address of addresses) store.free(address);
  store.recycle();
  store.recycle();
  expect(store.put(new Uint8Array(200).fill(9))).toBe(addresses[0]);
});

test("the longest record fits", () => {
  const [store, record] = [new ByteStore(), new Prng(2).bytes(RECORD_BYTES_MAX)];
  expect(Buffer.compare(store.get(store.put(record)), record)).toBe(0);
});
