import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { findRunRoot, RunFolder } from "./run-folder.ts";

let shared: string;
let root: string;

beforeEach(() => {
  shared = mkdtempSync(join(tmpdir(), "drover-run-folder-"));
  root = join(shared, "run");
});
afterEach(() => rmSync(shared, { recursive: true, force: true }));

describe("a run folder in a shared directory", () => {
  const isRoot = process.getuid?.() === 0;
  const prepared: readonly (readonly [what: string, prepare: () => void, message: string])[] = [
    ["a link", () => symlinkSync(shared, root), "is a link or a file, not a folder"],
    ["writable by others", () => mkdirAs(0o777), "other users may write to"],
  ];

  /** Creates the folder with exactly this mode, regardless of the umask. */
  function mkdirAs(mode: number): void {
    mkdirSync(root);
    chmodSync(root, mode);
  }

  function expectRefused(message: string): void {
    const refused = { ok: false, failure: { code: "denied", message: expect.stringContaining(message) as string } };
    expect(RunFolder.open(root, "web-1")).toMatchObject(refused);
    expect(findRunRoot({ DROVER_MESH_RUN: root })).toMatchObject(refused);
    expect(RunFolder.all(root)).toEqual([]);
  }

  test.each(prepared)("that is %s is refused", (_what, prepare, message) => {
    prepare();
    expectRefused(message);
  });

  // Only root can change the owner of a folder.
  test.runIf(isRoot)("that belongs to another user is refused", () => {
    mkdirAs(0o755);
    chownSync(root, 65_534, 65_534);
    expectRefused("belongs to the user with the ID 65534, not to you (0)");
  });

  test("that others may read is accepted, and they lose access to it", () => {
    mkdirAs(0o755);
    expect(RunFolder.open(root, "web-1").ok).toBe(true);
    expect(statSync(root).mode & 0o777).toBe(0o700);
  });
});

test("writing a file never follows a link that somebody put in its place", () => {
  const folder = RunFolder.open(root, "web-1");
  if (!folder.ok) throw new Error(folder.failure.message);
  const victim = join(shared, "victim");
  symlinkSync(victim, join(folder.value.path, "bootstrap.json.new"));
  expect(folder.value.writeFile("bootstrap.json", "{}").ok).toBe(true);
  expect(readFileSync(join(folder.value.path, "bootstrap.json"), "utf8")).toBe("{}");
  expect(() => statSync(victim)).toThrow("ENOENT");
});

test("a missing run folder is reported with a hint", () => {
  expect(findRunRoot({ DROVER_MESH_RUN: root })).toMatchObject({
    ok: false,
    failure: {
      code: "not_found",
      message: `the run folder of the mesh proxies was not found: ${root} does not exist`,
      hint: expect.stringContaining("with the same DROVER_MESH_RUN") as string,
    },
  });
});
