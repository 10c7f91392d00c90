import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Records } from "./records.ts";

test("a record can be written after its folder was deleted", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-records-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const records = new Records(folder);
  rmSync(folder, { recursive: true });
  records.write("network", "a", true);
  expect(records.read("network", "a")).toBe(true);
});
