import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { knownEntryTypes } from "#core/fsm";
import { previousRelease } from "#core/upgrade";
import { checkout } from "#test/support";

test("the previous release is the newest one in docs/releases.md", () => {
  const page = readFileSync(join(checkout, "docs/releases.md"), "utf8");
  expect(/^\| (\d\S+) \|/m.exec(page)?.[1]).toBe(previousRelease.version);
});

test("new types of log entries have higher numbers than those of the previous release", () => {
  expect(knownEntryTypes.filter((type) => type <= previousRelease.entryTypeMax)).toHaveLength(94);
});
