import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openDataDirectory } from "./data-directory.ts";

test.runIf(process.getuid?.() === 0)("an agent leaves no files in the data directory of another user", () => {
  const root = mkdtempSync(join(tmpdir(), "drover-data-"));
  writeFileSync(join(root, "version"), "1\n");
  chownSync(join(root, "version"), 54_321, 54_321);
  expect(openDataDirectory(root, {})).toMatchObject({
    ok: false,
    failure: { code: "denied", message: `data directory ${root} belongs to another user (54321)` },
  });
  expect(readdirSync(root)).toEqual(["version"]);
  rmSync(root, { recursive: true });
});

test.skipIf(process.platform !== "linux")(
  "a data directory that cannot be created is refused, and nothing hangs",
  () => {
    for (const root of ["/proc/drover/data", "/dev/null/data"])
      expect(openDataDirectory(root, {})).toMatchObject({
        ok: false,
        failure: { code: "io", message: expect.stringMatching(`^data directory ${root}: E(NOENT|NOTDIR|PERM)`) },
      });
  },
);

test.runIf(process.getuid?.() === 0)("a data directory that exists can be opened while its disk is full", () => {
  const root = mkdtempSync(join(tmpdir(), "drover-data-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=64k", "tmpfs", root]);
  try {
    expect(openDataDirectory(root, {})).toMatchObject({ ok: true });
    rmSync(join(root, "lock.1"));
    expect(() => writeFileSync(join(root, "filler"), Buffer.alloc(64 * 1024))).toThrow("ENOSPC");
    expect(openDataDirectory(root, {})).toMatchObject({ ok: true });
  } finally {
    execFileSync("umount", [root]);
    rmSync(root, { recursive: true });
  }
});
