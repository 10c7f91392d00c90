import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { UuidIndex, type UuidWords, uuidWords } from "./uuid-index.ts";

const ID = "ffffffff-0123-4567-89ab-cdef00000001";

test("a UUID is read as four words", () => {
  expect(uuidWords(ID)).toEqual([0xffffffff, 0x01234567, 0x89abcdef, 1]);
});

test.each(["g", "é", " "])("a string with %j at any position is not a UUID", (wrong) => {
  for (let at = 0; at < ID.length; at++) expect(uuidWords(ID.slice(0, at) + wrong + ID.slice(at + 1))).toBeUndefined();
});

// All these ids fall into the first bucket, whose search assumes that they are evenly distributed.
test.each([
  { name: "evenly distributed", from: 0, range: 2 ** 20 },
  { name: "all low", from: 0, range: 4 },
  { name: "all high", from: 2 ** 20 - 4, range: 4 },
])("ids that are $name are found", ({ from, range }) => {
  const random = new Prng(1);
  const index = new UuidIndex();
  const idOf = (slot: number): UuidWords => [from + random.below(range), random.below(2 ** 32), 0, slot];
  const ids = Array.from({ length: 1000 }, (_, slot) => idOf(slot));
  ids.forEach((id, slot) => index.insert(id, slot));
  expect(ids.map((id) => index.findWords(id))).toEqual([...ids.keys()]);
});

// Small ranges make many ids share their bucket, their first word or their first 44 bits.
test.each([2 ** 32, 2 ** 22, 4])("batches of ids below %i give the same index as single ids", (range) => {
  const random = new Prng(2);
  const [single, batched] = [new UuidIndex(), new UuidIndex()];
  const ids: UuidWords[] = [];
  for (const count of [1, 1500, 2, 700]) {
    const first = ids.length;
    for (let left = count; left > 0; left--)
      ids.push([random.below(range), random.below(range), random.below(2 ** 32), left]);
    batched.store(first, Int32Array.from(ids.slice(first).flat()));
    batched.insertStored(first, count);
  }
  ids.forEach((id, slot) => single.insert(id, slot));
  expect(batched.size).toBe(single.size);
  expect([...batched.withPrefix()]).toEqual([...single.withPrefix()]);
  expect(ids.map((id) => batched.findWords(id))).toEqual([...ids.keys()]);
});
