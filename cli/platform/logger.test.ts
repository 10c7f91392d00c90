import { closeSync, existsSync, openSync } from "node:fs";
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
