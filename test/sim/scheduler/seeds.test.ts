import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import type { Tally } from "./history.ts";

/**
 * The test runs the built simulator, which is several times as fast as modules that the test runner has transformed.
 */
const main = fileURLToPath(new URL("../../../dist/test/sim/main.js", import.meta.url));

test("the scheduler agrees with its model on 2,000 histories, which contain all kinds of decisions", () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, "scheduler", "--seeds", "2000", "--json"], {
    encoding: "utf8",
  });
  expect(status, stdout + stderr).toBe(0);
  expect(Math.min(...Object.values(JSON.parse(stdout) as Tally))).toBeGreaterThan(100);
});
