import { expect, test } from "vitest";
import { ServerClocks } from "./clocks.ts";
import type { ServerReport } from "./report.ts";

const clock = { nowMs: () => 1_000_000, monotonicMs: () => 100_000 };

test.each([
  ["ahead", 1_010_000, 10, ["ahead of"]],
  ["behind", 990_000, 10, ["behind"]],
  ["nearly the same", 1_004_000, 10, []],
  ["in an answer that took a minute", 940_000, 60_000, []],
  ["missing in the report of an older version", undefined, 10, []],
])("the time of another server is %s", (_, nowMs, roundTripMs, words) => {
  const clocks = new ServerClocks(clock);
  const report = { id: "b", name: "b", nowMs } as ServerReport;
  clocks.note(report, clock.monotonicMs() - roundTripMs);
  expect(clocks.findMistakes([report])).toEqual(words.map((word) => expect.stringContaining(word) as unknown));
});
