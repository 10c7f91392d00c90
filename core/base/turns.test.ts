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

test("slow work ends a turn early, and a caller with much of it does not hold up another", () => {
  const later: (() => void)[] = [];
  let nowMs = 0;
  const turns = new Turns((run) => later.push(run), { nowMs: () => nowMs });
  let begun = "";
  for (const caller of "aaaaaaab")
    turns.add(() => {
      begun += caller;
      nowMs += 6;
    }, caller);
  for (const run of later) {
    begun += " ";
    run();
  }
  expect(begun.trim()).toBe("aa ab aa aa");
});
