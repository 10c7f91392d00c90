import { expect, test } from "vitest";
import { runDeploymentSeed } from "./run.ts";

/** A smaller version of `npm run sim -- deployment`. */
test("rollouts respect max_parallel and always end, despite failing instances and leader changes", () => {
  const results = Array.from({ length: 100 }, (_, at) => runDeploymentSeed(at + 1));
  expect(results.filter(({ broken }) => broken !== undefined).slice(0, 1)).toEqual([]);
  const sum = (of: "successful" | "failed"): number => results.reduce((total, result) => total + result[of], 0);
  expect(Math.min(sum("successful"), sum("failed"))).toBeGreaterThan(20);
}, 120_000);
