import fs, { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { allocPlaces, handOnData, hasData } from "./directory.ts";

test.each([
  ["ENOSPC", "stays whole with the old allocation", [true, false, false]],
  ["EINVAL", "is moved as far as possible", [false, true, true]],
])("data whose second folder fails with %s %s", (code, _, expected) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-hand-over-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [from, to] = [allocPlaces(folder, "old"), allocPlaces(folder, "new")];
  for (const path of [join(from.shared, "data"), join(from.root, "web/local")]) mkdirSync(path, { recursive: true });
  const { renameSync } = fs;
  const spy = vi.spyOn(fs, "renameSync").mockImplementation((source, target) => {
    if (String(source).endsWith("local")) throw Object.assign(new Error(`${code}: rename`), { code });
    renameSync(source, target);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  expect(handOnData(from, to, ["web"]).ok).toBe(false);
  expect([hasData(from), hasData(to), existsSync(to.root)]).toEqual(expected);
});
