import { expect, test } from "vitest";
import { sortedLazily } from "./sorted-lazily.ts";

const COUNT = 10_007;
const shuffled = Array.from({ length: COUNT }, (_, at) => (at * 7919) % COUNT);

test("all items come in order", () => {
  expect([...sortedLazily(shuffled, (left, right) => left - right)]).toEqual([...shuffled.keys()]);
});

test("reading only the first item takes a linear number of comparisons", () => {
  let comparisons = 0;
  const [first] = sortedLazily(shuffled, (left, right) => (comparisons++, left - right));
  expect(first).toBe(0);
  expect(comparisons).toBeLessThan(5 * COUNT);
});
