import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  promises,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { AnswerFrame } from "#core/rpc";
import { ManualTime } from "#test/clients";
import { entry } from "./entries.ts";
import { fetchDisk } from "./fetch.ts";
import { DiskWriter } from "./receive.ts";
import { readDisk } from "./send.ts";

let folder: string;
const at = (path: string): string => join(folder, path);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "drover-migration-"));
  for (const name of ["old/alloc/data", "old/web/secrets", "new", "outside"]) mkdirSync(at(name), { recursive: true });
  writeFileSync(at("outside/secret"), "secret", { mode: 0o600 });
});
afterEach(() => rmSync(folder, { recursive: true }));

const write = (frames: Parameters<DiskWriter["write"]>[0]) => new DiskWriter(at("new"), ["web"], 2 ** 20).write(frames);
const stats = { mode: 0o6777, uid: 1, gid: 1, mtimeMs: 0 };
const tree = entry("tree", "alloc/data", stats);
const content = (length: number): AnswerFrame => ({ file: "", offset: 0, data: Buffer.alloc(length) });

test("the sender follows no link, sends hard links once, and leaves the secrets behind", async () => {
  symlinkSync(at("outside"), at("old/web/local"));
  symlinkSync(at("outside/secret"), at("old/alloc/data/link"));
  writeFileSync(at("old/web/secrets/token"), "token");
  writeFileSync(at("old/alloc/data/first"), "abc");
  linkSync(at("old/alloc/data/first"), at("old/alloc/data/second"));
  expect(await write(readDisk(at("old"), ["web", ".."]))).toEqual({
    files: 3,
    bytes: 3,
    skipped: 1,
    firstSkipped: "web/local",
  });
  expect(existsSync(at("new/web"))).toBe(false);
});

test("a file cannot arrive with the bits setuid or setgid", async () => {
  await write([tree, entry("file", "shell", stats), entry("leave"), entry("end")]);
  expect(statSync(at("new/alloc/data/shell")).mode & 0o7777).toBe(0o777);
});

const linkOut = (target: string) => entry("symlink", "link", stats, `../../../outside${target}`);

test.each<[string, AnswerFrame[], string]>([
  ["a path as a name (CVE-2024-6717)", [tree, linkOut(""), entry("file", "link/new", stats)], "not valid"],
  ["the parent folder", [tree, entry("folder", "..", stats)], "not valid"],
  ["a file over a link", [tree, linkOut("/secret"), entry("file", "link", stats), content(1)], "EEXIST"],
  ["a file over a dangling link (CVE-2024-7625)", [tree, linkOut("/new"), entry("file", "link", stats)], "EEXIST"],
  ["a folder over a link", [tree, linkOut(""), entry("folder", "link", stats), entry("file", "new", stats)], "EEXIST"],
  ["a hard link to a path", [tree, entry("hardlink", "link", stats, "../outside/secret")], "unknown file"],
  ["another folder of the task", [entry("tree", "web/secrets", stats)], "not requested"],
  ["a file beside the folders", [tree, entry("leave"), entry("file", "new", stats)], "outside all folders"],
  ["too much content", [tree, entry("file", "large", stats), content(2 ** 20)], "more than 1 MiB"],
  ["endless folders", [tree, ...Array.from({ length: 100 }, () => entry("folder", "a", stats))], "100 levels"],
  ["data without an end", [tree, entry("leave")], "ended early"],
])("the receiver refuses %s", async (_, frames, message) => {
  await expect(write(frames)).rejects.toThrow(message);
  expect(readdirSync(at("outside"))).toEqual(["secret"]);
  expect(readFileSync(at("outside/secret"), "utf8")).toBe("secret");
  expect(statSync(at("outside/secret"))).toMatchObject({ mode: 0o100600, uid: process.geteuid?.(), nlink: 1 });
});

test("the folder of the allocation is synced into place before the transfer counts as complete", async () => {
  const [root, time, { open }] = [at("new/allocation"), new ManualTime(), promises];
  const opened: [path: unknown, isInPlace: boolean][] = [];
  const spy = vi.spyOn(promises, "open").mockImplementation((path, ...rest) => {
    opened.push([path, existsSync(root)]);
    return open(path, ...rest);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const fetched = await fetchDisk({
    root,
    tasks: ["web"],
    sizeMib: 1,
    clock: time,
    timers: time,
    signal: new AbortController().signal,
    open: () => readDisk(at("old"), ["web"]),
    delayed: () => undefined,
  });
  expect([fetched.ok, opened.at(-1)]).toEqual([true, [at("new"), true]]);
});
