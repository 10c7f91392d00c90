/** This test is a smaller version of `npm run sim -- canary`. */
import { expect, test } from "vitest";
import { rolloutCases, reportOf } from "./report.ts";

const SEEDS = 600;

test.each(rolloutCases.slice(0, 4))("canary rollouts meet their targets: $name", (rolloutCase) => {
  expect(reportOf(rolloutCase, SEEDS, 1).broken).toEqual([]);
});
