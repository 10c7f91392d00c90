import { closeSync, fchmodSync, fchownSync, lstatSync, openSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { systemFailure } from "./failure.ts";
import { removeFile, replaceFile } from "./free-files.ts";
import { type Owner, type Pinned, pinInside, readPinned } from "./pin.ts";

const DEFAULT_MODE = 0o644;
/**
 * The name of the temporary file. Writes are synchronous, so one name is enough, and the next write removes what a
 * killed agent has left.
 */
const TEMPORARY = ".drover.tmp";

export interface FileAccess {
  /** The mode as for `chmod`. If it is undefined, an existing file keeps its permissions. */
  readonly mode: number | undefined;
  readonly uid: number | undefined;
  readonly gid: number | undefined;
  /** The owner of the folders that have to be created. */
  readonly folderOwner?: Owner | undefined;
}

/**
 * Writes a file inside a root folder, without following links. The file is either complete or unchanged, and it is written
 * only if it differs. Returns whether anything was written.
 */
export function writeInside(
  root: string,
  path: string,
  content: string | Uint8Array,
  access: FileAccess,
): Result<boolean> {
  const name = basename(path);
  const outside = err("denied", `'${path}' is outside of sandbox`);
  if (["", ".", ".."].includes(name)) return outside;
  const found = pinInside(root, dirname(path), { createsFolders: true, owner: access.folderOwner });
  if (!found.ok) return found.failure.cause ? systemFailure("write", path, found.failure.cause) : outside;
  using folder = found.value;
  try {
    return ok(replace(folder, name, typeof content === "string" ? Buffer.from(content) : content, access));
  } catch (cause) {
    return systemFailure("write", path, cause);
  }
}

function replace(folder: Pinned, name: string, content: Uint8Array, access: FileAccess): boolean {
  const found = pinInside(folder.path, name);
  using entry = found.ok ? found.value : undefined;
  const old = entry?.stats.isFile() ? entry : undefined;
  // A setuid bit of the old file is not kept, because the new file may belong to root.
  const mode = access.mode ?? (old ? old.stats.mode & 0o777 : DEFAULT_MODE);
  if (old && (old.stats.mode & 0o7777) === mode && hasContent(old, content)) return false;
  const temporary = join(folder.path, TEMPORARY);
  if (lstatSync(temporary, { throwIfNoEntry: false })) removeFile(temporary);
  create(temporary, content, mode, access);
  replaceFile(temporary, join(folder.path, name));
  return true;
}

function hasContent(file: Pinned, content: Uint8Array): boolean {
  try {
    return file.stats.size === content.length && readPinned(file).equals(content);
  } catch {
    return false;
  }
}

function create(path: string, content: Uint8Array, mode: number, { uid, gid }: FileAccess): void {
  const file = openSync(path, "wx", 0o600);
  try {
    writeFileSync(file, content);
    if (uid !== undefined || gid !== undefined) fchownSync(file, uid ?? -1, gid ?? -1);
    fchmodSync(file, mode);
  } finally {
    closeSync(file);
  }
}
