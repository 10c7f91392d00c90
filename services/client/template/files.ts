import { dirname, join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { type Pinned, pinInside, readPinned, systemFailure } from "#client/confined";
import type { Sandbox } from "./protocol.ts";
import { absolutePath, refusePath } from "./sandbox.ts";

/** The size of the largest file that a template may read. */
export const FILE_BYTES_MAX = 16 * 1024 * 1024;

export function readInside(sandbox: Sandbox, path: string, bytesMax = FILE_BYTES_MAX): Result<string> {
  return withFile(sandbox, path, (file) => {
    if (file.stats.size > bytesMax) return err("too_large", `'${path}' is longer than ${bytesMax} bytes`);
    return ok(readPinned(file).toString("utf8"));
  });
}

/** Returns a string that changes when the file does, without reading the file. */
export function versionOf(sandbox: Sandbox, path: string): string {
  const version = withFile(sandbox, path, ({ stats }) => ok(`${stats.ino} ${stats.size} ${stats.ctimeMs}`));
  return version.ok ? version.value : version.failure.message;
}

/** Finds a regular file in the task's folders. Links may lead from one of these folders to the other. */
function withFile(sandbox: Sandbox, path: string, use: (file: Pinned) => Result<string>): Result<string> {
  const outside = err("denied", `'${path}' is outside of sandbox`);
  if (refusePath(sandbox, path) !== undefined) return outside;
  const top = sandbox.readsAllFiles ? "/" : dirname(sandbox.base);
  const found = pinInside(top, absolutePath(sandbox, path), { followsLinks: true });
  if (!found.ok) return found.failure.cause ? systemFailure("open", path, found.failure.cause) : outside;
  using file = found.value;
  if (refusePath(sandbox, join(top, file.within)) !== undefined) return outside;
  if (!file.stats.isFile()) return err("bad_request", `'${path}' is not a regular file`);
  try {
    return use(file);
  } catch (cause) {
    return systemFailure("read", path, cause);
  }
}
