import {
  chmodSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { writeInside } from "#client/confined";

let directory: string;
let root: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "drover-files-"));
  root = join(directory, "task");
  mkdirSync(join(root, "local"), { recursive: true });
  writeFileSync(join(directory, "outside"), "host");
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const plain = { mode: undefined, uid: undefined, gid: undefined };

describe("a file that is written for a task", () => {
  test("is created with its folders, and written only if the content differs", () => {
    const path = join(root, "local/deep/er/out");
    expect(writeInside(root, path, "one", plain)).toEqual({ ok: true, value: true });
    expect([readFileSync(path, "utf8"), statSync(path).mode & 0o777]).toEqual(["one", 0o644]);
    expect(statSync(join(root, "local/deep")).mode & 0o777).toBe(0o755);
    expect(writeInside(root, path, "one", plain)).toEqual({ ok: true, value: false });
    expect(readdirSync(join(root, "local/deep/er"))).toEqual(["out"]);
  });

  test("has the requested mode, or keeps its old one", () => {
    const path = join(root, "local/out");
    writeInside(root, path, "one", { ...plain, mode: 0o600 });
    expect(statSync(path).mode & 0o777).toBe(0o600);
    writeInside(root, path, "two", plain);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    chmodSync(path, 0o640);
    writeInside(root, path, "two", { ...plain, mode: 0o600 });
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test("replaces a link instead of writing to its target", () => {
    symlinkSync(join(directory, "outside"), join(root, "local/link"));
    expect(writeInside(root, join(root, "local/link"), "task", plain).ok).toBe(true);
    linkSync(join(directory, "outside"), join(root, "local/hard"));
    expect(writeInside(root, join(root, "local/hard"), "task", plain).ok).toBe(true);
    expect(readFileSync(join(directory, "outside"), "utf8")).toBe("host");
  });

  test("is not written through a folder that is a link (CVE-2024-1329)", () => {
    symlinkSync(directory, join(root, "local/folder"));
    const done = writeInside(root, join(root, "local/folder/out"), "task", plain);
    expect(done.ok ? "written" : done.failure.message).toMatch(/not a directory|a symbolic link is in the way/);
    expect(existsSync(join(directory, "out"))).toBe(false);
  });

  test("cannot be outside the root", () => {
    const done = writeInside(root, join(directory, "out"), "task", plain);
    expect(done.ok ? "written" : done.failure.message).toContain("is outside of sandbox");
  });
});

test.runIf(process.platform === "linux").each(["out", ".drover.tmp"])(
  "a huge file that a task has named %s is freed in the background",
  async (name) => {
    const path = join(root, "local", name);
    writeFileSync(path, "");
    truncateSync(path, 2 ** 30);
    const leadsThere = (link: string): boolean => existsSync(link) && readlinkSync(link) === `${path} (deleted)`;
    const isHeld = (): boolean => readdirSync("/proc/self/fd").some((each) => leadsThere(`/proc/self/fd/${each}`));
    expect(writeInside(root, "local/out", "new", plain)).toEqual({ ok: true, value: true });
    expect(isHeld()).toBe(true);
    await expect.poll(isHeld).toBe(false);
  },
);
