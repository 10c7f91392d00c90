import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ok, orThrow } from "#core/base";
import type { LaunchRequest } from "#client/driver/contract";
import { bindMount, fileSystemOf, findInside } from "./file-system.ts";

function mountedAt(paths: readonly string[], folder = import.meta.dirname) {
  const request: Partial<LaunchRequest> = {
    taskDirectory: folder,
    allocDirectory: folder,
    mounts: paths.map((path) => bindMount(folder, path)),
  };
  return fileSystemOf(request as LaunchRequest, []);
}

test("a mount is nested if it lies anywhere below a volume or the shared folder", () => {
  const files = mountedAt(["/a", "/ab", "/a/b/c", "/alloc/data"]);
  expect(files.ok && files.value.nested.map(({ taskPath }) => taskPath)).toEqual(["/a/b/c", "/alloc/data"]);
});

test.each([
  [2049, 1],
  [20, 200],
])("%i mounts with a depth of %i are refused", (length, depth) => {
  const files = mountedAt(Array.from({ length }, (_, index) => `/${index}`.repeat(depth)));
  expect(files.ok || files.failure.message).toContain("at most 2048");
});

function withLinks() {
  const folder = mkdtempSync(join(tmpdir(), "drover-search-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "v1"));
  writeFileSync(join(folder, "v1/app"), "");
  symlinkSync("v1", join(folder, "current"));
  symlinkSync("/opt/tools/v1", join(folder, "absolute"));
  symlinkSync("/etc", join(folder, "out"));
  symlinkSync("./".repeat(200), join(folder, "slow"));
  return orThrow(mountedAt(["/opt/tools"], folder));
}

test("the search for a command does not reveal which files the node has", () => {
  const files = withLinks();
  for (const path of ["/alloc/out/passwd", "/alloc/out/missing"]) expect(findInside(files, path, "").ok).toBe(false);
  expect(findInside(files, "app", "/alloc/out:/alloc/current")).toEqual(ok("/alloc/current/app"));
});

test("the search for a command follows an absolute link as the task would", () => {
  expect(findInside(withLinks(), "app", "/alloc/absolute:/alloc/v1")).toEqual(ok("/alloc/absolute/app"));
});

test("the search for a command gives up on a PATH that is slow to resolve", () => {
  const slow = Array.from({ length: 500 }, (_, index) => `/alloc/slow/${index}`);
  expect(findInside(withLinks(), "app", [...slow, "/alloc/v1"].join(":")).ok).toBe(false);
});
