import { chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { MemoryLogger, realTimers } from "#test/clients";
import { DEV_PREFIX } from "./data-directory.ts";
import { reapDeadDevRuns } from "./dead-dev-runs.ts";

const NOBODY = 65_534;
const before = process.env["TMPDIR"];
let temporary: string;

beforeEach(() => {
  temporary = mkdtempSync(join(tmpdir(), "drover-reap-"));
  process.env["TMPDIR"] = temporary;
});

afterEach(() => {
  if (before === undefined) delete process.env["TMPDIR"];
  else process.env["TMPDIR"] = before;
  rmSync(temporary, { recursive: true });
});

/** Creates the folder that a killed agent leaves behind, with a lock of a process that no longer exists. */
function leftover(root: string): string {
  mkdirSync(join(root, "client"), { recursive: true, mode: 0o700 });
  writeFileSync(join(root, "client", "lock"), JSON.stringify({ pid: 2 ** 22, start: "gone" }));
  return root;
}

test("the folder of a killed agent is removed", async () => {
  const root = leftover(join(temporary, `${DEV_PREFIX}own`));
  await reapDeadDevRuns(realTimers, new MemoryLogger());
  expect(existsSync(root)).toBe(false);
});

test("a symbolic link to the folder of a killed agent is not followed", async () => {
  const target = leftover(join(temporary, "precious"));
  symlinkSync(target, join(temporary, `${DEV_PREFIX}link`));
  await reapDeadDevRuns(realTimers, new MemoryLogger());
  expect(existsSync(join(target, "client", "lock"))).toBe(true);
});

test.runIf(process.getuid?.() === 0)("a folder of another user is left alone, whatever it contains", async () => {
  const root = leftover(join(temporary, `${DEV_PREFIX}foreign`));
  chownSync(root, NOBODY, NOBODY);
  await reapDeadDevRuns(realTimers, new MemoryLogger());
  expect(existsSync(join(root, "client", "lock"))).toBe(true);
});
