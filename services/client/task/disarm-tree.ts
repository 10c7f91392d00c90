import { chmodSync, closeSync, constants, fstatSync, openSync, type PathLike, unlinkSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { setImmediate as nextIteration } from "node:timers/promises";
import { PATH_ONLY } from "#client/confined";
import { pathIn } from "./remove-tree.ts";

const DEPTH_MAX = 500;
const ENTRIES_AT_ONCE = 200;
const SETUID_AND_SETGID = 0o6000;

/**
 * Removes the device files in a tree, and clears the setuid and setgid bits of its files. It works only on Linux, where
 * it reaches each entry through the open folder and so never follows a link.
 */
export async function disarmTree(path: PathLike, depth = 0): Promise<void> {
  if (depth > DEPTH_MAX) throw new Error(`it has more than ${DEPTH_MAX} levels of folders`);
  const descriptor = openSync(path, PATH_ONLY | constants.O_NOFOLLOW);
  try {
    const [opened, stats] = [`/proc/self/fd/${descriptor}`, fstatSync(descriptor)];
    if (stats.isBlockDevice() || stats.isCharacterDevice()) unlinkSync(path);
    if (stats.isFile() && stats.mode & SETUID_AND_SETGID) chmodSync(opened, stats.mode & 0o777);
    if (!stats.isDirectory()) return;
    for (const [index, name] of (await readdir(opened, "buffer")).entries()) {
      if (index % ENTRIES_AT_ONCE === 0) await nextIteration();
      await disarmTree(pathIn(opened, name), depth + 1);
    }
  } finally {
    closeSync(descriptor);
  }
}
