import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createLogger } from "./logger.ts";

/** Every write to this file fails as on a full disk; see full(4). */
const FULL = "/dev/full";

test.runIf(existsSync(FULL)).each([true, false])("a log on a full disk does not crash the agent (JSON: %s)", (json) => {
  const descriptor = openSync(FULL, "w");
  const logger = createLogger({ level: "info", json, descriptor, nowMs: () => 0 });
  expect(() => {
    for (let line = 0; line < 3; line++) logger.log("error", "no space");
  }).not.toThrow();
  closeSync(descriptor);
});

test("an error after a burst of lines is not dropped with them", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-log-"));
  const descriptor = openSync(join(folder, "log"), "w");
  const logger = createLogger({ level: "info", json: false, descriptor, nowMs: () => 0 });
  for (let line = 0; line < 2000; line++) logger.log("info", "x".repeat(1000));
  logger.log("error", "the cause");
  await expect.poll(() => readFileSync(join(folder, "log"), "utf8").slice(-500)).toMatch(/the cause\n.*dropped \d+/);
  closeSync(descriptor);
  rmSync(folder, { recursive: true });
});
