import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { ManualTime, MemoryLogger } from "#test/clients";
import { readChecked } from "./checked-file.ts";
import { StateFolder } from "./state-folder.ts";

function newFolder() {
  const parent = mkdtempSync(join(tmpdir(), "drover-state-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const [path, timers, logger] = [join(parent, "tokens"), new ManualTime(), new MemoryLogger()];
  return { path, timers, logger, folder: new StateFolder(path, 1, { timers, logger }) };
}

test.each(["after a while", "at the close"])("the newest content of a failed write is saved %s", async (when) => {
  const { path, timers, logger, folder } = newFolder();
  // A file in the place of the folder makes every write fail.
  writeFileSync(path, "");
  folder.write("kept", { count: 1 });
  folder.write("kept", { count: 2 });
  folder.write("removed", {});
  folder.remove("removed");
  await timers.pass(10_000);
  expect(logger.lines.filter((line) => line.includes("kept"))).toHaveLength(1);
  rmSync(path);
  if (when === "at the close") folder.close();
  else await timers.pass(3_000);
  expect(readdirSync(path)).toEqual(["kept"]);
  expect(orThrow(readChecked(folder.pathOf("kept"), { current: 1, oldest: 1 }))?.body).toEqual({ count: 2 });
});

test("a temporary file that a killed agent left behind is removed", () => {
  const { path, folder } = newFolder();
  folder.write("token.json", {});
  writeFileSync(join(path, "other.json.new"), "secret");
  expect([folder.open(), readdirSync(path)]).toEqual([["token.json"], ["token.json"]]);
});
