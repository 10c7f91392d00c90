/**
 * A task can pass a descriptor of its root to another task. For that one, the mount points are ordinary entries, which it
 * could replace while runc works on them as root. They and the folders above them must therefore belong to root.
 */
import { chmodSync, chownSync, lstatSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { err, failureOf, ok, orThrow, type Result } from "#core/base";
import { isWithin, OTHERS_MAY_WRITE, type Owner, type Pinned, pinInside } from "#client/confined";
import { type FileSystem, isSingleFile, KERNEL_FOLDERS } from "./file-system.ts";

/** The task's group can add entries to such a folder, but the sticky bit protects those of root. */
const LOCKED_MODE = 0o1770;
const OTHERS_MAY_ENTER = 0o011;
const WORLD_READABLE = 0o005;

/** Creates the mount points in the task's own folder, and makes them immovable for `user`. */
export function lockMountPoints({ root, inRoot }: FileSystem, user: Owner): Result<void> {
  try {
    using top = orThrow(pinInside(root, "."));
    lock(top, user);
    for (const path of [...KERNEL_FOLDERS, "/private"]) lockPath(top, namesOf(path), true, user);
    for (const mount of inRoot) {
      const { taskPath } = mount;
      if (isWithin("/secrets", dirname(taskPath)) && isOpenToOthers(dirname(root)))
        throw new Error(`mounting ${taskPath} would open /secrets to the user's group; choose another destination`);
      lockPath(top, namesOf(taskPath), !isSingleFile(mount), user);
    }
    return ok(undefined);
  } catch (thrown) {
    return err("io", `cannot prepare the mount points in the task's folder: ${failureOf(thrown).message}`);
  }
}

function lockPath(parent: Pinned, [name, ...rest]: readonly string[], isFolder: boolean, user: Owner): void {
  if (name === undefined) return;
  const path = join(parent.path, name);
  const createsFolders = isFolder || rest.length > 0;
  if (!createsFolders && !lstatSync(path, { throwIfNoEntry: false })) writeFileSync(path, "", { flag: "wx" });
  using entry = orThrow(pinInside(parent.path, name, { createsFolders }));
  lock(entry, user);
  if (lstatSync(path).ino !== entry.stats.ino) throw new Error(`another task has replaced ${name}`);
  lockPath(entry, rest, isFolder, user);
}

function lock({ path, stats }: Pinned, user: Owner): void {
  if (stats.uid === 0 && (stats.mode & OTHERS_MAY_WRITE) === 0) return;
  chownSync(path, 0, user.gid);
  chmodSync(path, stats.isDirectory() ? LOCKED_MODE | (stats.mode & WORLD_READABLE) : stats.mode & 0o644);
}

function isOpenToOthers(folder: string): boolean {
  return (statSync(folder).mode & OTHERS_MAY_ENTER) !== 0;
}

function namesOf(path: string): string[] {
  return path.split("/").filter(Boolean);
}
