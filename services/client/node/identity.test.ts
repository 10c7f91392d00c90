import fs, { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { MemoryLogger, realRandom } from "#test/clients";
import { loadIdentity } from "./identity.ts";

let folder: string;
let logger: MemoryLogger;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "drover-identity-"));
  logger = new MemoryLogger();
});
afterEach(() => rmSync(folder, { recursive: true }));

function load(): string {
  const loaded = loadIdentity(folder, realRandom, logger);
  if (!loaded.ok) throw new Error(loaded.failure.message);
  return `${loaded.value.id} ${loaded.value.secretId.reveal("disk")}`;
}

test("a node has the same identity after every start", () => {
  expect(load()).toBe(load());
  expect(logger.lines).toEqual([]);
});

test("a new identity and its name are synced before it is used", () => {
  const synced: number[] = [];
  const spy = vi.spyOn(fs, "fsyncSync").mockImplementation((file) => void synced.push(fs.fstatSync(file).ino));
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  load();
  expect(synced.slice(-2)).toEqual([join(folder, "node.json"), folder].map((path) => fs.statSync(path).ino));
});

test("a damaged identity file is set aside and replaced by its copy", () => {
  const before = load();
  writeFileSync(join(folder, "node.json"), "half a fi");
  expect(load()).toBe(before);
  expect(logger.lines).toEqual([expect.stringContaining("node.json is not a state file") as string]);
  expect(existsSync(join(folder, "node.json.unreadable"))).toBe(true);
  expect(load()).toBe(before);
});

test("a damaged identity file is replaced by its copy even if nothing can be written", () => {
  const before = load();
  writeFileSync(join(folder, "node.json"), "half a fi");
  symlinkSync(join(folder, "nowhere", "file"), join(folder, "node.copy.json.new"));
  expect(load()).toBe(before);
  expect(load()).toBe(before);
  expect(existsSync(join(folder, "node.copy.json"))).toBe(true);
});

test("the machine becomes a new node if no copy is readable, or if somebody removes the identity file", () => {
  const before = load();
  for (const name of readdirSync(folder)) writeFileSync(join(folder, name), "");
  const second = load();
  expect(second).not.toBe(before);
  expect(logger.lines.at(-1)).toContain("registers as a new node");
  rmSync(join(folder, "node.json"));
  expect(load()).not.toBe(second);
});
