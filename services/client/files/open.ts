import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { type Pinned, pinInside, systemFailure } from "#client/confined";

/**
 * Finds a file or folder of an allocation. Errors are worded as in Nomad's API, and `call` is the operation that they
 * name, such as `open` or `stat`.
 */
export function findInside(root: string, wanted: string, call: string): Result<Pinned> {
  const path = join(root, wanted);
  const found = pinInside(root, path, { followsLinks: true });
  if (found.ok) return found;
  if (found.failure.code === "denied") return err("denied", "Path escapes the alloc directory");
  return found.failure.cause ? systemFailure(call, path, found.failure.cause) : found;
}

/** Opens a regular file of an allocation for reading, unless it is a secret. */
export async function openInside(root: string, wanted: string): Promise<Result<FileHandle>> {
  const found = findInside(root, wanted, "open");
  if (!found.ok) return found;
  using file = found.value;
  // Some file systems, such as that of macOS, open these folders under any capitalization.
  if (/^[^/]+\/(secrets|private)(\/|$)/iu.test(file.within))
    return err("denied", `Reading secret file prohibited: ${wanted}`);
  if (file.stats.isDirectory()) return err("bad_request", `file "${wanted}" is a directory`);
  if (!file.stats.isFile()) return err("bad_request", `file "${wanted}" is not a regular file`);
  try {
    return ok(await open(file.path, constants.O_RDONLY | constants.O_NONBLOCK));
  } catch (cause) {
    return systemFailure("open", join(root, wanted), cause);
  }
}
