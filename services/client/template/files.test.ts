import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { FILE_BYTES_MAX, readInside } from "#client/template";

let directory: string;
let root: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "drover-files-"));
  root = join(directory, "task");
  mkdirSync(join(root, "local"), { recursive: true });
  writeFileSync(join(directory, "outside"), "host");
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function read(path: string): string {
  const found = readInside({ base: root, roots: [root] }, path);
  return found.ok ? found.value : found.failure.message;
}

describe("a file that a template reads", () => {
  test("can be named by an absolute path or relative to the task's folder", () => {
    writeFileSync(join(root, "local/a"), "inside");
    expect([read("local/a"), read(join(root, "local/a")), read("./local/../local/a")]).toEqual(Array(3).fill("inside"));
  });

  test("cannot be outside the task's folder", () => {
    expect(read("../outside")).toBe("'../outside' is outside of sandbox");
    expect(read("/etc/hostname")).toBe("'/etc/hostname' is outside of sandbox");
    expect(read("local/a\0b")).toContain("is outside of sandbox");
  });

  test("cannot be reached through a link that leads out of the task's folder (CVE-2024-1329)", () => {
    symlinkSync(join(directory, "outside"), join(root, "local/link"));
    symlinkSync(directory, join(root, "local/folder"));
    expect(read("local/link")).toBe("'local/link' is outside of sandbox");
    expect(read("local/folder/outside")).toBe("'local/folder/outside' is outside of sandbox");
  });

  test("must exist, be a regular file, and not be too long", () => {
    expect(read("local/none")).toBe("open local/none: no such file or directory");
    expect(read("local")).toBe("'local' is not a regular file");
    writeFileSync(join(root, "local/long"), Buffer.alloc(FILE_BYTES_MAX + 1));
    expect(read("local/long")).toBe(`'local/long' is longer than ${FILE_BYTES_MAX} bytes`);
  });
});
