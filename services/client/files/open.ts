import { constants, lstatSync, type Stats } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { type Pinned, pinInside, systemFailure } from "#client/confined";
import { ownTurn } from "./own-turn.ts";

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

/** Examines a regular file. Links are ignored, because a task could otherwise measure any file of the host. */
export function regularFileIn(folder: Pinned, name: string): Stats | undefined {
  try {
    const stats = lstatSync(join(folder.path, name), { throwIfNoEntry: false });
    return stats?.isFile() ? stats : undefined;
  } catch {
    return undefined;
  }
}

/** Opens a regular file of an allocation for reading, unless it is a secret. */
export async function openInside(root: string, wanted: string): Promise<Result<FileHandle>> {
  // A task can make each search take milliseconds, and a caller may try thousands of files without ever waiting.
  await ownTurn(root);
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
