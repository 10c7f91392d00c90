import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { linuxKernel } from "./kernel.ts";
import { Pipe } from "./pipe.ts";
import { Readiness } from "./readiness.ts";

test("a pipe is closed even if a task keeps it from becoming empty", async () => {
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
  await pipe.drainAndClose();
  expect(writesLeft).toBeGreaterThan(0);
});

/** Opens a pipe whose log seems to need a second for each byte. Pauses end only when the test advances the timers. */
async function slowPipe(way: string) {
  const directory = mkdtempSync(join(tmpdir(), "drover-pipe-"));
  const path = join(directory, "pipe");
  execFileSync("mkfifo", [path]);
  const kernel = way === "splice" ? await linuxKernel() : undefined;
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => {
    vi.restoreAllMocks().useRealTimers();
    rmSync(directory, { recursive: true });
  });
  const rules = { directory, prefix: "t", maxFiles: 1, maxFileSizeBytes: 1024 };
  const pipe = new Pipe(path, rules, kernel && { kernel, readiness: new Readiness(kernel) }, () => undefined);
  pipe.openLog();
  const logged = (): string => readFileSync(join(directory, "t.0"), "utf8");
  vi.spyOn(performance, "now").mockImplementation(() => logged().length * 1000);
  return { pipe, path, logged };
}

test.each(["splice", "socket"])("a pipe with a slow log pauses, and loses nothing (%s)", async (way) => {
  const { pipe, path, logged } = await slowPipe(way);
  // The first slow write is not charged.
  for (const expected of ["a", "aa"]) {
    await vi.advanceTimersByTimeAsync(100);
    writeFileSync(path, "a");
    while (logged() !== expected) await sleep(1);
  }
  writeFileSync(path, "b");
  await vi.advanceTimersByTimeAsync(100);
  await sleep(30);
  expect(logged()).toBe("aa");
  await vi.advanceTimersByTimeAsync(2000);
  while (logged() === "aa") await sleep(1);
  writeFileSync(path, "c");
  await Promise.all([pipe.drainAndClose(), vi.runAllTimersAsync()]);
  expect(logged()).toBe("aabc");
});
