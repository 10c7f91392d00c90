import {
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  readdirSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { appendChecked, readChecked, readOrSetAside, writeChecked } from "#client/state";
import { MemoryLogger } from "#test/clients";

let folder: string;
let path: string;
const versions = { current: 3, oldest: 2 };

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "drover-state-"));
  path = join(folder, "file.json");
});
afterEach(() => rmSync(folder, { recursive: true }));

test("a file is read back with its version, and only its owner can read it", () => {
  writeChecked(path, 2, { name: "Zürich", list: [1, 2] });
  expect(readChecked(path, versions)).toEqual({
    ok: true,
    value: { version: 2, body: { name: "Zürich", list: [1, 2] } },
  });
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(existsSync(`${path}.new`)).toBe(false);
});

test("a missing file is not a failure", () => {
  expect(readChecked(path, versions)).toEqual({ ok: true, value: undefined });
});

test("files of newer and of too old versions are refused", () => {
  for (const version of [1, 4]) {
    writeChecked(path, version, {});
    expect(readChecked(path, versions)).toMatchObject({
      failure: { code: "conflict", message: `${path} has version ${version}; this program reads 2 to 3` },
    });
  }
});

test("every changed byte and every truncation is detected", () => {
  writeChecked(path, 3, { count: 12345, text: "some text" });
  const whole = readFileSync(path);
  for (let at = 0; at < whole.length - 1; at++) {
    const damaged = Buffer.from(whole);
    damaged[at] = (damaged[at] as number) ^ 0x04;
    writeFileSync(path, damaged);
    const read = readChecked(path, versions);
    expect(read.ok, `byte ${at} changed: ${damaged.toString()}`).toBe(false);
    writeFileSync(path, whole.subarray(0, at));
    expect(readChecked(path, versions).ok, `cut at ${at}`).toBe(false);
  }
});

test("an appended body counts only when it is complete, and damage to it is detected", () => {
  writeChecked(path, 3, "old");
  const oldBytes = statSync(path).size;
  appendChecked(path, 3, "new");
  const whole = readFileSync(path, "utf8");
  for (let at = oldBytes; at <= whole.length; at++) {
    writeFileSync(path, whole.slice(0, at));
    expect(readChecked(path, versions)).toMatchObject({ value: { body: at === whole.length ? "new" : "old" } });
  }
  writeFileSync(path, whole.replace("new", "now"));
  expect(readChecked(path, versions)).toMatchObject({ failure: { code: "corrupt" } });
});

test("a file that cannot be read is not set aside", () => {
  // A link to itself makes the read fail for every user, including root.
  symlinkSync(path, path);
  expect(readOrSetAside(path, versions, new MemoryLogger())).toMatchObject({ failure: { code: "io" } });
  expect(readdirSync(folder)).toEqual(["file.json"]);
});
