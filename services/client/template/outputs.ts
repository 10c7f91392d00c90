import { err, ok, type Result } from "#core/base";
import type { Pass } from "#core/template";
import { type FileAccess, isWithin, type Owner, writeInside } from "#client/confined";
import type { Item } from "./items.ts";
import type { Sandbox } from "./protocol.ts";
import { absolutePath } from "./sandbox.ts";

/**
 * The mode bits that a job may set. Setuid and setgid are excluded, because a job could use them to create a program
 * that runs as the file's owner.
 */
const PERMISSIONS = 0o777;

export interface OutputOptions {
  /** The default owner of the files, for templates that set no `uid` or `gid`. */
  readonly owner?: Owner | undefined;
  /** Replaces `writeInside` in tests, which cannot fill a disk without privileges. */
  readonly writeFile?: typeof writeInside;
}

/**
 * Writes the files of a rendering. The template's destination is written last, because an up-to-date destination is
 * taken as proof that all other files were written too.
 */
export function writeOutput(item: Item, pass: Pass, sandbox: Sandbox, options: OutputOptions): Result<unknown> {
  const { block, destination } = item;
  const { owner, writeFile = writeInside } = options;
  const put = (path: string, content: string, mode: FileAccess["mode"]): Result<unknown> => {
    const root = sandbox.roots.find((one) => isWithin(one, path));
    if (root === undefined) return err("denied", `'${path}' is outside of sandbox`);
    const [uid, gid] = [block.uid ?? owner?.uid, block.gid ?? owner?.gid];
    return writeFile(root, path, content, { mode: mode && mode & PERMISSIONS, uid, gid, folderOwner: owner });
  };
  for (const file of pass.writes) {
    const written = put(absolutePath(sandbox, file.path), file.content, file.mode);
    if (!written.ok) return written;
  }
  if (pass.output === undefined) return ok(undefined);
  return put(destination, pass.output, block.perms === "" ? undefined : Number.parseInt(block.perms, 8));
}
