import { expect, test } from "vitest";
import { type Bin, errorBounds, expectedSamples, type Histogram, quantileOf, rankTest, sequentialTest } from "./mod.ts";

test.each([
  // Stable's errors and requests, the limit of the plan, and the resulting good and bad rates.
  [0, 0, undefined, 0.001, 0.01],
  [19, 19_000, undefined, 0.001, 0.01],
  [190, 19_000, undefined, 0.00995, 0.01991],
  [950, 19_000, undefined, 0.04974, 0.09949],
  [19, 19_000, 0.02, 0.002, 0.02],
  [950, 19_000, 0.02, 0.01, 0.02],
])(
  "if stable has %d errors in %d requests and the limit is %s, the good rate is %d and the bad rate %d",
  (errors, completed, limit, good, bad) => {
    const bounds = errorBounds({ errors, completed }, limit);
    expect([bounds.good, bounds.bad].map((rate) => Number(rate.toFixed(5)))).toEqual([good, bad]);
  },
);

const usual = errorBounds({ errors: 0, completed: 19_000 }, undefined);

test.each([
  [0, 0, "inconclusive"],
  [0, 597, "inconclusive"],
  [0, 663, "pass"],
  [1, 663, "inconclusive"],
  [1, 920, "pass"],
  [2, 20, "inconclusive"],
  [3, 50, "fail"],
  [15, 15, "fail"],
] as const)("%d errors in %d requests are judged as %s", (errors, completed, verdict) => {
  expect(sequentialTest(errors, completed, usual).verdict).toBe(verdict);
});

test("on average, an error rate of 0.1 % passes after 885 requests, and one of 1 % fails after 424", () => {
  expect([expectedSamples(0.001, usual), expectedSamples(0.01, usual)]).toEqual([885, 424]);
});

/** Reads a histogram: `20x100 25x10` is 100 answers of 20 ms and 10 of 25 ms, in bins of one millisecond. */
function histogram(text: string): Histogram {
  return text.split(" ").map((word): Bin => {
    const [lower = 0, count = 0] = word.split("x").map(Number);
    return [lower, 1, count];
  });
}

test.each([
  ["12x50", "12x950", "pass"],
  ["24x50", "12x950", "fail"],
  ["12x19", "12x950", "inconclusive"],
  ["12x50", "12x19", "inconclusive"],
  ["19x50", "12x950", "inconclusive"],
  ["1x50 2x50", "0x1000", "pass"],
  ["10x30 20x40 40x30", "10x300 20x400 40x300", "pass"],
  ["20x30 40x40 80x30", "10x300 20x400 40x300", "fail"],
] as const)("latencies %s compared with stable's %s are judged as %s", (canary, stable, verdict) => {
  expect(rankTest(histogram(canary), histogram(stable)).verdict).toBe(verdict);
});

test("a quantile is the upper bound of its bin", () => {
  const known = histogram("10x50 20x49 300x1");
  expect([0.5, 0.99, 1].map((share) => quantileOf(known, share))).toEqual([11, 21, 301]);
  expect(quantileOf([], 0.5)).toBeUndefined();
});
