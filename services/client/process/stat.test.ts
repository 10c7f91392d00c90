import { expect, test } from "vitest";
import { residentBytes } from "./stat.ts";

test.runIf(process.platform === "linux")("the resident memory of a process agrees with what Node reports", () => {
  expect(residentBytes(process.pid) / process.memoryUsage.rss()).toBeCloseTo(1, 0);
  expect(residentBytes(0)).toBe(0);
});
