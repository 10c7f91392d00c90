import { dirname, join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { pinInside, readPinned, systemFailure } from "#client/confined";
import type { Sandbox } from "./protocol.ts";
import { absolutePath, refusePath } from "./sandbox.ts";

/** The size of the largest file that a template may read. */
export const FILE_BYTES_MAX = 16 * 1024 * 1024;

/** Reads a file in the task's folders. Links may lead from one of these folders to the other. */
export function readInside(sandbox: Sandbox, path: string): Result<string> {
  const outside = err("denied", `'${path}' is outside of sandbox`);
  if (refusePath(sandbox, path) !== undefined) return outside;
  const allocation = dirname(sandbox.base);
  const found = pinInside(allocation, absolutePath(sandbox, path), { followsLinks: true });
  if (!found.ok) return found.failure.cause ? systemFailure("open", path, found.failure.cause) : outside;
  using file = found.value;
  if (refusePath(sandbox, join(allocation, file.within)) !== undefined) return outside;
  if (!file.stats.isFile()) return err("bad_request", `'${path}' is not a regular file`);
  if (file.stats.size > FILE_BYTES_MAX) return err("too_large", `'${path}' is longer than ${FILE_BYTES_MAX} bytes`);
  try {
    return ok(readPinned(file).toString("utf8"));
  } catch (cause) {
    return systemFailure("read", path, cause);
  }
}
