import { expect, test } from "vitest";
import { SliceQueue } from "./slice-queue.ts";

test("slices alternate, and each has a turn of the event loop to itself", () => {
  const pending: (() => void)[] = [];
  const queue = new SliceQueue((run) => pending.push(run));
  const turns: string[][] = [];
  const work = (name: string, slices: number): void =>
    queue.add(() => {
      turns.at(-1)?.push(name);
      if (slices > 1) work(name, slices - 1);
    });
  work("schedule", 4);
  work("push", 2);
  while (pending.length > 0) {
    turns.push([]);
    for (const run of pending.splice(0)) run();
  }
  expect(turns).toEqual([["schedule"], ["push"], ["schedule"], ["push"], ["schedule"], ["schedule"]]);
});
