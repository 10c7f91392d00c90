import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { KeptAllocation, type LogPage, type WantedLog } from "#core/model";
import { empty } from "#core/schema";
import { RotatingLog } from "#client/log";
import { KeptLogs } from "./kept-logs.ts";
import { readLogPage } from "./log-pages.ts";

const prefix = "main.stdout";
let root: string;
let log: RotatingLog;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "drover-log-pages-"));
  mkdirSync(join(root, "alloc/logs"), { recursive: true });
  log = new RotatingLog({ directory: join(root, "alloc/logs"), prefix, maxFiles: 3, maxFileSizeBytes: 10 });
});

afterEach(() => {
  vi.useRealTimers();
  log.close();
  rmSync(root, { recursive: true });
});

function write(timeMs: number, text: string): void {
  vi.setSystemTime(timeMs);
  log.write(Buffer.from(text));
}

const read = (wanted: Partial<WantedLog>, pageBytes = 100, from = root) =>
  readLogPage({ root: from, prefix }, { from: null, lastLines: null, waitsForLineEnd: true, ...wanted }, pageBytes);
const textOf = ({ lines }: LogPage) => lines?.map(({ text }) => text).join("");

test("a line gets the time at which it ended, even across files, and a partial line is held back", async () => {
  write(100, "one\nt");
  write(200, "wo\nthr");
  write(300, "ee\nfo");
  const page = await read({});
  expect(page.lines?.map(({ time, text }) => `${time} ${text}`)).toEqual(["100 one\n", "200 two\n", "300 three\n"]);
  expect(await read({ from: page.next })).toMatchObject({ lines: [], next: page.next });
  expect((await read({ from: page.next, waitsForLineEnd: false })).lines).toEqual([{ time: 300, text: "fo" }]);
});

test.each([1, 5, 10])("pages of %i bytes return all text once, despite forged timestamps", async (pageBytes) => {
  write(100, "a\n\nrather long line\nend\n");
  writeFileSync(join(root, "alloc/logs/.main-stdout-1.times"), Buffer.alloc(50, "\0\0\0\0\0\0\0\xff", "latin1"));
  const pages = [await read({}, pageBytes)];
  for (const { hasMore, next } of pages) if (hasMore) pages.push(await read({ from: next }, pageBytes));
  expect(pages.map(textOf).join("")).toBe("a\n\nrather long line\nend\n");
});

test("a reader can begin with the last lines, and is told when rotation has deleted unread lines", async () => {
  write(100, "one\ntwo\nthree\n");
  const tails = await Promise.all([0, 2, 9].map((lastLines) => read({ lastLines })));
  expect(tails.map(textOf)).toEqual(["", "two\nthree\n", "one\ntwo\nthree\n"]);
  write(200, "x\n".repeat(20));
  expect(await read({ from: { file: 1, offset: 4 } })).toMatchObject({ hasGap: true });
  expect(readdirSync(join(root, "alloc/logs"))).toHaveLength(6);
});

test("kept logs survive a restart, follow no links, and are removed by size and by age", async () => {
  write(100, "one\n");
  symlinkSync("/etc/hostname", join(root, "alloc/logs/main.stdout.1"));
  const directory = join(root, "kept");
  const options = { directory, maxBytes: 40, maxAgeMs: 1000, clock: { nowMs: () => Date.now() }, logger: console };
  const first = new KeptLogs(options);
  for (const [at, id] of ["a", "b", "c"].entries()) {
    vi.setSystemTime(at * 100);
    await first.keep(empty(KeptAllocation, { id, tasks: ["main"] }), root);
  }
  expect(readdirSync(directory)).toEqual(["b", "c"]);
  mkdirSync(join(directory, "half-copied"));
  vi.setSystemTime(1150);
  const second = new KeptLogs(options);
  await second.removeExpired();
  expect(readdirSync(directory)).toEqual(["c"]);
  expect((await read({}, 100, second.find("c")?.root ?? "")).lines).toEqual([{ time: 100, text: "one\n" }]);
});

test("links are not taken for log files, because a task can make them slow to resolve", async () => {
  write(100, "one\n");
  symlinkSync("main.stdout.0", join(root, "alloc/logs/main.stdout.1"));
  expect(textOf(await read({}))).toBe("one\n");
});

test("other work runs between the logs of an allocation while they are being kept", async () => {
  const kept = new KeptLogs({
    directory: join(root, "kept"),
    maxBytes: 40,
    maxAgeMs: 1000,
    clock: { nowMs: () => 0 },
    logger: console,
  });
  const tasks = Array.from({ length: 128 }, (_, index) => `task-${index}`);
  const keeping = kept.keep(empty(KeptAllocation, { id: "a", tasks }), root);
  let turns = 0;
  while (await Promise.race([keeping, setImmediate(true)])) turns++;
  expect(turns).toBeGreaterThan(tasks.length);
});
