import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import type { Timers } from "#core/base";
import { fetchDisk } from "#client/migration";
import { rootComponents, SmallDisk } from "#test/support";

const details = Buffer.from(JSON.stringify({ mode: 0o755, uid: 0, gid: 0, mtimeMs: 0, link: "" }));
const frames = [
  { fileEvent: "tree", file: "alloc/data", data: details },
  { fileEvent: "file", file: "table", data: details },
  { data: Buffer.alloc(100_000) },
  { fileEvent: "leave" },
  { fileEvent: "end" },
];

const remount = (mode: string) => (disk: SmallDisk) => void execFileSync("mount", ["-o", `remount,${mode}`, disk.path]);
const faults = [
  { state: "full", minutes: 62, begin: (disk: SmallDisk) => disk.fill(), end: (disk: SmallDisk) => disk.free() },
  { state: "read-only", minutes: 1, begin: remount("ro"), end: remount("rw") },
];

test.skipIf(!rootComponents()).each(faults)("a migration waits for a disk that is $state", async (fault) => {
  const disk = SmallDisk.mount(mkdtempSync(join(tmpdir(), "drover-full-")), 4);
  if (typeof disk === "string") throw new Error(disk);
  onTestFinished(() => {
    disk.unmount();
    rmSync(disk.path, { recursive: true });
  });
  fault.begin(disk);
  let nowMs = 0;
  // Short timers (pauses between retries) fire at once and advance the clock. Long ones (time limits) never fire.
  const timers: Timers = {
    after(delayMs, run) {
      if (delayMs <= 5_000) {
        nowMs += delayMs;
        setImmediate(run);
      }
      if (nowMs > fault.minutes * 60_000) fault.end(disk);
      return { cancel: () => undefined };
    },
  };
  const reasons: string[] = [];
  await fetchDisk({
    root: join(disk.path, "new"),
    tasks: [],
    sizeMib: 1,
    clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
    timers,
    signal: new AbortController().signal,
    open: () => Readable.from(frames),
    delayed: ({ message }) => reasons.push(message),
  });
  expect(reasons).toEqual([expect.stringContaining(fault.state)]);
  expect(statSync(join(disk.path, "new/alloc/data/table")).size).toBe(100_000);
});
