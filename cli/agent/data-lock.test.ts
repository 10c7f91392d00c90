import { mkdtempSync, readdirSync, rmSync, statSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { identify } from "#client/process";
import { lockDataDirectory } from "./data-lock.ts";

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "drover-lock-"));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const living = identify(process.ppid)!;

function lockedBy(holder: object): void {
  symlinkSync(JSON.stringify({ ...living, folder: statSync(root).ino, ...holder }), join(root, "lock.7"));
}

it("refuses a directory that a running process uses, and names the process", () => {
  lockedBy({});
  expect(lockDataDirectory(root)).toMatchObject({
    ok: false,
    failure: { message: `data directory ${root} is in use by process ${living.pid}` },
  });
  expect(readdirSync(root)).toEqual(["lock.7"]);
});

it.each([
  ["the pid of the holder belongs to another process now", { start: "earlier" }],
  ["the directory is a copy of a locked one", { folder: 1 }],
])("takes over the lock if %s", (_, holder) => {
  lockedBy(holder);
  expect(lockDataDirectory(root).ok).toBe(true);
  expect(readdirSync(root)).toEqual(["lock.8", "lock.kernel", "lock.spare"]);
});
