import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { afterEach, beforeEach, expect, test } from "vitest";
import { logIndexes, LogPace, RotatingLog } from "#client/log";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "drover-log-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

const rules = (maxFiles: number, maxFileSizeBytes: number) => ({
  directory: folder,
  prefix: "t.stdout",
  maxFiles,
  maxFileSizeBytes,
});
const content = (): string =>
  logIndexes(folder, "t.stdout")
    .map((index) => readFileSync(join(folder, `t.stdout.${index}`), "utf8"))
    .join("");

test("the files contain the last bytes that were written, even if the log was reopened in between", () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.string({ unit: "grapheme-ascii", maxLength: 40 }), fc.boolean())), (steps) => {
      for (const name of readdirSync(folder)) rmSync(join(folder, name));
      let log = new RotatingLog(rules(3, 16));
      let all = "";
      for (const [text, reopen] of steps) {
        if (reopen) {
          log.close();
          log = new RotatingLog(rules(3, 16));
        }
        expect(log.write(Buffer.from(text))).toEqual({ written: text.length });
        all += text;
      }
      log.close();
      const kept = content();
      expect(all.endsWith(kept)).toBe(true);
      expect(kept.length).toBeGreaterThanOrEqual(Math.min(all.length, 33));
      expect(logIndexes(folder, "t.stdout").length).toBeLessThanOrEqual(3);
    }),
    { numRuns: 200 },
  );
});

test("output continues in the next file if the current one was deleted", () => {
  const log = new RotatingLog(rules(3, 16));
  log.write(Buffer.from("before"));
  rmSync(join(folder, "t.stdout.0"));
  log.write(Buffer.from("after"));
  log.close();
  expect([logIndexes(folder, "t.stdout"), content()]).toEqual([[1], "after"]);
});

test("files are ordered by number, and files with other names are ignored", () => {
  for (const name of ["t.stdout.10", "t.stdout.9", "t.stdout.x", "t.stdout.01", "t.stderr.3", "t.stdout.0.gz"])
    writeFileSync(join(folder, name), "");
  expect(logIndexes(folder, "t.stdout")).toEqual([9, 10]);
  expect(logIndexes(join(folder, "none"), "t.stdout")).toEqual([]);
});

test("a symbolic link in the place of a log file is not followed (CVE-2026-6959)", () => {
  const victim = join(folder, "victim");
  writeFileSync(victim, "precious");
  symlinkSync(victim, join(folder, "t.stdout.0"));
  const result = new RotatingLog(rules(3, 16)).write(Buffer.from("overwritten"));
  expect(result).toMatchObject({ written: 0, error: { message: expect.stringContaining("symbolic link") as string } });
  expect(readFileSync(victim, "utf8")).toBe("precious");
});

test("a symbolic link in the place of the log folder is not followed either", () => {
  const [logs, elsewhere] = [join(folder, "logs"), join(folder, "elsewhere")];
  for (const made of [logs, elsewhere]) mkdirSync(made);
  const log = new RotatingLog({ ...rules(3, 4), directory: logs });
  log.write(Buffer.from("1234"));
  renameSync(logs, join(folder, "moved"));
  symlinkSync(elsewhere, logs);
  log.write(Buffer.from("5678"));
  expect([readdirSync(elsewhere), readdirSync(join(folder, "moved"))]).toEqual([
    [],
    [".t-stdout-0.times", ".t-stdout-1.times", "t.stdout.0", "t.stdout.1"],
  ]);
  const late = new RotatingLog({ ...rules(3, 4), directory: logs });
  expect(late.write(Buffer.from("9"))).toMatchObject({ written: 0, error: { code: "ENOTDIR" } });
  log.close();
});

test("a folder that a task has filled with files is not read to its end", () => {
  for (let index = 0; index <= 10_000; index++) writeFileSync(join(folder, `t.stdout.${index}`), "");
  expect(logIndexes(folder, "t.stdout")).toHaveLength(10_000);
});

test("a single write skips only a few of the full log files that a task has created in advance", () => {
  const log = new RotatingLog(rules(3, 1));
  for (let index = 0; index < 100; index++) writeFileSync(join(folder, `t.stdout.${index}`), "x");
  expect(log.write(Buffer.from("a")).error?.message).toContain("already full");
  for (let count = 0; count < 100; count++) log.write(Buffer.from("a"));
  log.close();
  expect(content()).toBe("aaa");
});

test("a single write fills only a few of the almost full log files that a task has created in advance", () => {
  const log = new RotatingLog(rules(3, 100));
  for (let index = 0; index < 100; index++) writeFileSync(join(folder, `t.stdout.${index}`), "x".repeat(99));
  expect(log.write(Buffer.alloc(100)).written).toBeLessThan(10);
  log.close();
});

test("surplus files are removed over several rotations, even if one of them cannot be removed", () => {
  mkdirSync(join(folder, "t.stdout.0"));
  for (let index = 1; index < 100; index++) writeFileSync(join(folder, `t.stdout.${index}`), "x");
  const log = new RotatingLog(rules(2, 1));
  expect(log.write(Buffer.from("a"))).toEqual({ written: 1 });
  expect(logIndexes(folder, "t.stdout").length).toBeGreaterThan(50);
  log.write(Buffer.from("bcde"));
  log.close();
  expect(logIndexes(folder, "t.stdout")).toEqual([0, 103, 104]);
});

test.runIf(process.platform === "linux").each(["deleted", "expired"])(
  "large %s files are freed in the background, and the log pauses if they pile up",
  async (kind) => {
    const pace = new LogPace();
    const log = new RotatingLog(rules(1, 16), pace);
    for (let index = 0; index < 12; index++) {
      log.write(Buffer.from("a"));
      truncateSync(join(folder, `t.stdout.${index}`), 2 ** 30);
      if (kind === "deleted") rmSync(join(folder, `t.stdout.${index}`));
    }
    log.close();
    await expect(pace.pause()).resolves.toBeUndefined();
    expect(pace.pause()).toBeUndefined();
  },
);
