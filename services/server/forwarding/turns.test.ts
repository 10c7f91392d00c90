import { expect, test } from "vitest";
import { Turns } from "./turns.ts";

test("a burst of requests is spread over several turns, in the order of arrival", () => {
  const later: (() => void)[] = [];
  const turns = new Turns((run) => later.push(run));
  const begun: number[] = [];
  const arrive = (number: number): void => turns.add(() => begun.push(number));
  for (let number = 0; number < 150; number++) arrive(number);
  expect(begun).toHaveLength(64);
  later.shift()?.();
  arrive(150);
  expect(begun).toHaveLength(128);
  later.shift()?.();
  arrive(151);
  expect(begun).toEqual(Array.from({ length: 152 }, (_, number) => number));
  later.shift()?.();
  expect(later).toEqual([]);
});
