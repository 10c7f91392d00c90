import { expect, test } from "vitest";
import type { LaunchRequest } from "#client/driver/contract";
import { bindMount, fileSystemOf } from "./file-system.ts";

function mountedAt(paths: readonly string[]) {
  const folder = import.meta.dirname;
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
