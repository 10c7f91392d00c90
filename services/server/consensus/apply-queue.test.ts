import { expect, test } from "vitest";
import { type Entry, packEntries } from "#core/raft";
import { ApplyQueue } from "./apply-queue.ts";

const ENTRY_MS = 2;

function entries(from: number, count: number): Entry[] {
  return Array.from({ length: count }, (_, at) => ({
    index: from + at,
    term: 1,
    kind: "command",
    data: new Uint8Array(0),
  }));
}

test("batches of entries that arrive in the same turn of the event loop share its time limit", () => {
  let nowMs = 0;
  const following: (() => void)[] = [];
  const applied: number[] = [];
  const queue = new ApplyQueue({
    clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
    afterInput: (run) => void following.push(run),
    apply: ({ index }) => {
      applied.push(index);
      nowMs += ENTRY_MS;
    },
  });
  for (let arrival = 0; arrival < 5; arrival++) queue.apply(packEntries(entries(1 + arrival * 4, 4)));
  expect(applied).toEqual([1, 2]);
  for (let turn = 2; following.length > 0; turn++) {
    for (const run of following.splice(0)) run();
    expect(applied).toHaveLength(Math.min(20, turn * 2));
  }
  expect(applied).toEqual(entries(1, 20).map(({ index }) => index));
});
