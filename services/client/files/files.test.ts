import fs, { appendFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from "node:fs";
import { execFileSync } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { AllocFiles, type StreamFrame } from "#client/files";
import { RotatingLog } from "#client/log";

let root: string;
let outside: string;
let files: AllocFiles;

beforeEach(() => {
  outside = mkdtempSync(join(tmpdir(), "drover-files-"));
  root = join(outside, "alloc-1");
  for (const folder of ["alloc/logs", "main/local/sub", "main/secrets"])
    mkdirSync(join(root, folder), { recursive: true });
  writeFileSync(join(root, "main/local/digits.txt"), "0123456789", { mode: 0o644 });
  writeFileSync(join(root, "main/secrets/token"), "secret");
  writeFileSync(join(outside, "host"), "of the host");
  files = new AllocFiles(root);
});

afterEach(() => rmSync(outside, { recursive: true }));

async function text(path: string, offset = 0, limit?: number): Promise<string> {
  const opened = await files.read(path, offset, limit);
  if (!opened.ok) return opened.failure.message;
  let all = "";
  for await (const chunk of opened.value) all += Buffer.from(chunk).toString();
  return all;
}

const never = new AbortController().signal;
const once = { origin: "start", offset: 0, follow: false } as const;

/** Reads frames until they contain `bytes` characters, and returns their data as one string. Heartbeats are ignored. */
async function take(stream: AsyncIterable<StreamFrame>, bytes: number): Promise<string> {
  let all = "";
  for await (const frame of stream) {
    all += Buffer.from(frame.data ?? []).toString() + (frame.fileEvent ? `[${frame.fileEvent}]` : "");
    if (all.length >= bytes) break;
  }
  return all;
}

async function streamOf(
  path: string,
  request = { ...once, follow: true } as { origin: "start" | "end"; offset: number; follow: boolean },
) {
  const stream = await files.stream(path, request, never);
  if (!stream.ok) throw new Error(stream.failure.message);
  return stream.value;
}

describe("files", () => {
  test("folders are listed with file modes in Go's format", async () => {
    const listed = await files.list("main/local");
    expect(listed).toMatchObject({
      ok: true,
      value: expect.arrayContaining([
        expect.objectContaining({
          name: "digits.txt",
          fileMode: "-rw-r--r--",
          isDir: false,
          size: 10,
          contentType: "",
        }),
        expect.objectContaining({ name: "sub", fileMode: "drwxr-xr-x", isDir: true }),
      ]) as unknown,
    });
    expect(await files.stat("main/local/digits.txt")).toMatchObject({
      value: { name: "digits.txt", contentType: "text/plain; charset=utf-8" },
    });
    writeFileSync(join(root, "main/local/x.constructor"), "text");
    expect(await files.stat("main/local/x.constructor")).toMatchObject({
      value: { contentType: "text/plain; charset=utf-8" },
    });
  });

  test("errors for missing files have the messages of Nomad's API", async () => {
    const missing = join(root, "none");
    expect(await files.list("none")).toMatchObject({
      failure: { code: "not_found", message: `open ${missing}: no such file or directory` },
    });
    expect(await files.stat("none")).toMatchObject({
      failure: { code: "not_found", message: `stat ${missing}: no such file or directory` },
    });
    expect(await text("main/local")).toBe('file "main/local" is a directory');
  });

  test("a file can be read from an offset up to a limit", async () => {
    expect(await text("main/local/digits.txt", 3, 4)).toBe("3456");
    expect(await text("main/local/digits.txt", 8)).toBe("89");
    expect(await text("main/local/digits.txt", 100, 4)).toBe("");
  });

  test("files outside the allocation, secrets and pipes cannot be read, not even through links (CVE-2022-24683)", async () => {
    symlinkSync(join(outside, "host"), join(root, "main/local/link"));
    symlinkSync(outside, join(root, "main/local/folder"));
    symlinkSync("../secrets/token", join(root, "main/local/inner"));
    execFileSync("mkfifo", [join(root, "main/local/pipe")]);
    expect(await text("../host")).toBe("Path escapes the alloc directory");
    expect(await text("/../../host")).toBe("Path escapes the alloc directory");
    expect(await text("main/local/link")).toBe("Path escapes the alloc directory");
    expect(await text("main/local/folder/host")).toBe("Path escapes the alloc directory");
    expect(await files.list("main/local/folder")).toMatchObject({
      failure: { message: "Path escapes the alloc directory" },
    });
    expect(await text("main/secrets/token")).toBe("Reading secret file prohibited: main/secrets/token");
    expect(await text("main/local/inner")).toBe("Reading secret file prohibited: main/local/inner");
    expect(await text("main/local/pipe")).toBe('file "main/local/pipe" is not a regular file');
  });

  test("secrets cannot be read under another capitalization", async () => {
    mkdirSync(join(root, "main/SECRETS"), { recursive: true });
    writeFileSync(join(root, "main/SECRETS/token"), "secret");
    expect(await text("main/SECRETS/token")).toBe("Reading secret file prohibited: main/SECRETS/token");
  });
});

describe("streams", () => {
  test("each frame contains the position after its data", async () => {
    const frames: StreamFrame[] = [];
    for await (const frame of await streamOf("main/local/digits.txt", { origin: "end", offset: 4, follow: false }))
      frames.push(frame);
    expect(frames).toEqual([{ file: "main/local/digits.txt", offset: 10, data: Buffer.from("6789") }]);
  });

  test("a followed file reports when it is truncated, and the stream ends when the file is deleted", async () => {
    const path = join(root, "main/local/digits.txt");
    const stream = (await streamOf("main/local/digits.txt"))[Symbol.asyncIterator]();
    const next = async (): Promise<string> => {
      for (;;) {
        const { value, done } = (await stream.next()) as IteratorResult<StreamFrame>;
        if (done) return "end";
        const frame = value as StreamFrame;
        if (frame.data || frame.fileEvent) return frame.fileEvent ?? Buffer.from(frame.data ?? []).toString();
      }
    };
    expect(await next()).toBe("0123456789");
    appendFileSync(path, "ab");
    expect(await next()).toBe("ab");
    truncateSync(path);
    expect(await next()).toBe("file truncated");
    appendFileSync(path, "new");
    expect(await next()).toBe("new");
    rmSync(path);
    expect([await next(), await next()]).toEqual(["file deleted", "end"]);
  });

  test("a stream ends when its reader hangs up", async () => {
    const abort = new AbortController();
    const stream = await files.stream("main/local/digits.txt", { ...once, follow: true }, abort.signal);
    if (!stream.ok) throw new Error("not opened");
    const all: StreamFrame[] = [];
    setTimeout(() => abort.abort(), 50);
    for await (const frame of stream.value) all.push(frame);
    expect(all.length).toBeGreaterThanOrEqual(1);
  });
});

describe("logs", () => {
  const log = (maxFiles = 1000): RotatingLog =>
    new RotatingLog({ directory: join(root, "alloc/logs"), prefix: "main.stdout", maxFiles, maxFileSizeBytes: 10 });
  const numbered = (from: number, count: number): string =>
    Array.from({ length: count }, (_, index) => `${String(from + index).padStart(3, "0")}\n`).join("");

  test("a log that consists of several files is read as one stream, from either end", async () => {
    log().write(Buffer.from(numbered(0, 10)));
    expect(await take(files.logs("main", "stdout", once, never), 40)).toBe(numbered(0, 10));
    expect(await take(files.logs("main", "stdout", { ...once, offset: 36 }, never), 4)).toBe("009\n");
    expect(await take(files.logs("main", "stdout", { ...once, origin: "end", offset: 12 }, never), 12)).toBe(
      numbered(7, 3),
    );
    expect(await take(files.logs("main", "stdout", { ...once, offset: 1000 }, never), 1)).toBe("");
  });

  test("an offset does not reveal the size of a file that a link leads to", async () => {
    symlinkSync(join(outside, "host"), join(root, "alloc/logs/main.stdout.0"));
    writeFileSync(join(root, "alloc/logs/main.stdout.1"), "0123456789abcdef");
    expect(await take(files.logs("main", "stdout", { ...once, offset: 12 }, never), 16)).toBe("cdef");
  });

  test("a folder of the host is neither listed nor watched if a task puts a link in the place of its logs", async () => {
    writeFileSync(join(outside, "main.stdout.0"), "of the host");
    rmSync(join(root, "alloc/logs"), { recursive: true });
    symlinkSync(outside, join(root, "alloc/logs"));
    const calls = [vi.spyOn(fs, "opendirSync"), vi.spyOn(fs, "watch")];
    syncBuiltinESMExports();
    onTestFinished(() => {
      for (const call of calls) call.mockRestore();
      syncBuiltinESMExports();
    });
    const reading = files.logs("main", "stdout", { ...once, follow: true }, AbortSignal.timeout(300));
    expect(await take(reading, 1)).toBe("");
    for (const call of calls) expect(call).not.toHaveBeenCalled();
  });

  test("an offset of 0 from the end starts at the beginning of the newest log file", async () => {
    log().write(Buffer.from(numbered(0, 10)));
    const newest = await take(files.logs("main", "stdout", { ...once, origin: "end" }, never), 40);
    expect([newest.length > 0 && newest.length <= 10, numbered(0, 10).endsWith(newest)]).toEqual([true, true]);
  });

  test("a reader that follows a log from the beginning gets every byte, even over many rotations", async () => {
    const writer = log();
    const reading = take(files.logs("main", "stdout", { ...once, follow: true }, never), 4000);
    for (let line = 0; line < 1000; line += 5) {
      writer.write(Buffer.from(numbered(line, 5)));
      if (line % 50 === 0) await new Promise((resolve) => setTimeout(resolve, 2));
    }
    expect(await reading).toBe(numbered(0, 1000));
  });

  test("a reader gets heartbeats while a followed log does not change", async () => {
    log().write(Buffer.from("x"));
    const kinds: boolean[] = [];
    for await (const frame of files.logs("main", "stdout", { ...once, follow: true }, never)) {
      kinds.push(frame.data !== undefined);
      if (kinds.length === 3) break;
    }
    expect(kinds).toEqual([true, false, false]);
  });
});

describe("folders that a task has filled", () => {
  function fill(prefix: string, count: number): void {
    for (let index = 0; index < count; index++) writeFileSync(join(root, `${prefix}${index}`), "x");
  }

  /** Returns the largest number of calls to the file system that were waiting at the same time. */
  async function mostCallsDuring(work: Promise<unknown>): Promise<number> {
    const ended = new AbortController();
    let most = 0;
    void work.finally(() => ended.abort());
    while (!ended.signal.aborted) {
      most = Math.max(most, process.getActiveResourcesInfo().filter((kind) => kind.startsWith("FSReq")).length);
      await nextTurn();
    }
    return most;
  }

  test("the readers of a log with many files do not start a call for each of them at once", async () => {
    fill("alloc/logs/main.stdout.", 1000);
    const read = (): Promise<string> =>
      take(files.logs("main", "stdout", { ...once, origin: "end", offset: 2 }, never), 2);
    const all = Promise.all([read(), read(), read()]);
    expect(await mostCallsDuring(all)).toBeLessThan(20);
    expect(await all).toEqual(["xx", "xx", "xx"]);
  });

  test("the readers of logs search their folders in different turns of the event loop", async () => {
    let ended = 0;
    const all = Array.from({ length: 50 }, () =>
      take(files.logs("main", "stdout", once, never), 1).then(() => ended++),
    );
    await nextTurn();
    expect(ended).toBeLessThan(3);
    await Promise.all(all);
  });

  test("the readers of one allocation do not hold up those of another", async () => {
    let ended = 0;
    const crowd = Array.from({ length: 200 }, () => files.read("missing", 0).then(() => ended++));
    expect((await new AllocFiles(outside).read("missing", 0)).ok).toBe(false);
    expect(ended).toBeLessThan(5);
    await Promise.all(crowd);
  });

  test("a large folder is listed in order, without a call for each entry at once", async () => {
    fill("main/local/sub/", 1000);
    const all = Promise.all([files.list("main/local/sub"), files.list("main/local/sub")]);
    expect(await mostCallsDuring(all)).toBeLessThan(20);
    const names = Array.from({ length: 1000 }, (_, index) => String(index)).sort();
    for (const listed of await all) expect(listed.ok && listed.value.map(({ name }) => name)).toEqual(names);
  });

  test("a large folder is not listed for a caller who has hung up", async () => {
    fill("main/local/sub/", 300);
    expect(await files.list("main/local/sub", AbortSignal.abort())).toMatchObject({ ok: false });
    expect(await files.list("main/local/sub")).toMatchObject({ ok: true });
  });
});
