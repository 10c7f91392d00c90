import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Pipe } from "./pipe.ts";

test("a pipe is closed even if a task keeps it from becoming empty", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-pipe-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "pipe");
  execFileSync("mkfifo", [path]);
  let writesLeft = 2000;
  const refill = (): void => {
    if (--writesLeft > 0) writeFileSync(path, "x");
  };
  // The log has no folder, so every chunk is reported as lost. That lets the test write between any two reads.
  const rules = { directory: join(folder, "missing"), prefix: "t", maxFiles: 1, maxFileSizeBytes: 1024 };
  const pipe = new Pipe(path, rules, undefined, refill);
  refill();
  pipe.drainAndClose();
  expect(writesLeft).toBeGreaterThan(0);
});
