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

test.skipIf(!rootComponents())("a migration waits for a disk that is full for more than an hour", async () => {
  const disk = SmallDisk.mount(mkdtempSync(join(tmpdir(), "drover-full-")), 4);
  if (typeof disk === "string") throw new Error(disk);
  onTestFinished(() => {
    disk.unmount();
    rmSync(disk.path, { recursive: true });
  });
  disk.fill();
  let nowMs = 0;
  // Short timers (pauses between retries) fire at once and advance the clock. Long ones (time limits) never fire.
  const timers: Timers = {
    after(delayMs, run) {
      if (delayMs <= 5_000) {
        nowMs += delayMs;
        setImmediate(run);
      }
      if (nowMs > 3_700_000) disk.free();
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
  expect(reasons).toEqual([expect.stringContaining("the disk of this node is full")]);
  expect(statSync(join(disk.path, "new/alloc/data/table")).size).toBe(100_000);
});
