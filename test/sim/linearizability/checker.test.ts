import { describe, expect, it } from "vitest";
import { Prng } from "#core/base";
import { checkHistory, INITIAL_VALUE } from "./checker.ts";
import { type Action, fromJsonLines, type Operation, toJsonLines } from "./history.ts";

let process = 0;
const operation = (calledAt: number, returnedAt: number | undefined, action: Action, key = "x"): Operation => ({
  process: process++,
  key,
  calledAt,
  returnedAt,
  action,
});
const write = (value: string): Action => ({ type: "write", value });
const read = (value: string, mode: "default" | "consistent" | "stale" = "consistent"): Action => ({
  type: "read",
  mode,
  value,
});
const swap = (expected: string, value: string, isOk: boolean | undefined): Action => ({
  type: "compare-and-set",
  expected,
  value,
  isOk,
});

describe("good histories", () => {
  it.each([
    ["a read after a write", [operation(0, 1, write("a")), operation(2, 3, read("a"))]],
    [
      "a read during a write may see the old or the new value",
      [operation(0, 10, write("a")), operation(1, 2, read("")), operation(3, 4, read("a"))],
    ],
    ["an unanswered write that took effect", [operation(0, undefined, write("a")), operation(5, 6, read("a"))]],
    ["an unanswered write that had no effect", [operation(0, undefined, write("a")), operation(5, 6, read(""))]],
    [
      "a swap that failed",
      [operation(0, 1, write("a")), operation(2, 3, swap("b", "c", false)), operation(4, 5, read("a"))],
    ],
    ["a stale read", [operation(0, 1, write("a")), operation(2, 3, write("b")), operation(4, 5, read("a", "stale"))]],
  ])("%s", (_name, history) => expect(checkHistory(history)).toEqual({ type: "linearizable" }));
});

describe("bad histories", () => {
  it.each([
    ["an outdated read", [operation(0, 1, write("a")), operation(2, 3, write("b")), operation(4, 5, read("a"))]],
    ["a default read of an outdated value", [operation(0, 1, write("a")), operation(2, 3, read("", "default"))]],
    [
      "a read of the old value after a read of the new one",
      [operation(0, 20, write("a")), operation(1, 2, read("a")), operation(3, 4, read(""))],
    ],
    ["two swaps from one value succeed", [operation(0, 1, swap("", "a", true)), operation(2, 3, swap("", "b", true))]],
    [
      "an acknowledged write is lost",
      [operation(0, 1, write("a")), operation(2, undefined, write("b")), operation(3, 4, read(""))],
    ],
    ["a stale read of a value that nobody wrote", [operation(0, 1, read("z", "stale"))]],
    [
      "a read of an outdated value, on one of two keys",
      [operation(0, 1, write("a"), "y"), operation(2, 3, read("", "consistent"), "y"), operation(0, 1, write("a"))],
    ],
  ])("%s", (_name, history) => expect(checkHistory(history)).toMatchObject({ type: "violation" }));
});

it("200 linearizable random histories are accepted, and almost all are rejected after one read is changed", () => {
  let caught = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const history = linearizableHistory(new Prng(seed), 40);
    expect(checkHistory(history)).toEqual({ type: "linearizable" });
    const at = history.findIndex((one) => one.action.type === "read" && one.action.value !== INITIAL_VALUE);
    const falsified = history.map((one, position) =>
      position === at ? { ...one, action: read("never written") } : one,
    );
    if (at >= 0 && checkHistory(falsified).type === "violation") caught++;
  }
  expect(caught).toBeGreaterThan(190);
});

/**
 * Creates a history of overlapping operations that is linearizable, because each takes effect at one moment between its
 * call and its return.
 */
function linearizableHistory(random: Prng, count: number): Operation[] {
  let value = INITIAL_VALUE;
  return Array.from({ length: count }, (_, position) => {
    const atMs = position * 10;
    const action = random.below(2) === 0 ? write(`v${position}`) : read(value);
    if (action.type === "write") value = action.value;
    return operation(atMs - random.below(25), atMs + random.below(25), action);
  });
}

it("histories can be written and read as JSON lines", () => {
  const history = linearizableHistory(new Prng(1), 5);
  expect(fromJsonLines(toJsonLines(history))).toEqual(history);
});
