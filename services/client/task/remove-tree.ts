import { randomUUID } from "node:crypto";
import { constants, type PathLike } from "node:fs";
import { chmod, type FileHandle, open, readdir, rename, rm, rmdir, unlink } from "node:fs/promises";
import { platform } from "node:os";
import { PATH_ONLY } from "#client/confined";

/**
 * Each pass removes one level of the tree. The removal gives up when both of these limits are exceeded, which also ends
 * it if a task keeps adding files.
 */
const PASSES_MAX = 1000;
const REMOVAL_MAX_MS = 120_000;
const FOLDER_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
const OWNER_MODE = 0o700;

/**
 * Removes a folder of the agent with everything that tasks have put into it. A process of a task may still run, and may
 * replace a folder with a link in the meantime. An agent that runs as root would then remove the files of others. On
 * Linux, folders are therefore opened without following links, and files are removed through the open folder. On other
 * systems, files are removed by their paths.
 */
export async function removeTree(root: string): Promise<void> {
  if (platform() !== "linux") return rm(root, { recursive: true, force: true, maxRetries: 5 });
  const endMs = performance.now() + REMOVAL_MAX_MS;
  for (let pass = 0; pass < PASSES_MAX || performance.now() < endMs; pass++) {
    if (await tryRemove(root)) return;
    await inFolder(root, removeLevel);
  }
  throw new Error("a process still writes there, or the folders are nested too deeply");
}

/** Empties each folder in `top`. Files are removed, and subfolders move up to `top`, where the next pass finds them. */
async function removeLevel(top: string): Promise<void> {
  for (const name of await readdir(top, "buffer")) {
    const path = pathIn(top, name);
    if (await tryRemove(path)) continue;
    await inFolder(path, async (folder) => {
      for (const inner of await readdir(folder, "buffer")) {
        if (await tryRemove(pathIn(folder, inner))) continue;
        await unlock(pathIn(folder, inner));
        await rename(pathIn(folder, inner), `${top}/.removed.${randomUUID()}`);
      }
    });
  }
}

/** Joins a path as bytes, because a name that is not valid UTF-8 would not survive conversion to a string. */
export function pathIn(folder: string, name: Buffer): Buffer {
  return Buffer.concat([Buffer.from(`${folder}/`), name]);
}

/**
 * Makes a folder writable for the agent. Some tasks leave folders that even their owner may not write to, for example
 * the module cache of Go. Root needs no permission.
 */
async function unlock(path: PathLike): Promise<void> {
  if (process.geteuid?.() === 0) return;
  const handle = await open(path, PATH_ONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    await chmod(`/proc/self/fd/${handle.fd}`, OWNER_MODE);
  } finally {
    await handle.close();
  }
}

/** Opens a folder, and calls `act` with a path that leads to this folder even if another one takes its place. */
async function inFolder(path: PathLike, act: (opened: string) => Promise<void>): Promise<void> {
  let handle: FileHandle | undefined;
  try {
    await unlock(path);
    handle = await open(path, FOLDER_FLAGS);
    await act(`/proc/self/fd/${handle.fd}`);
  } catch (error) {
    // The task has removed or replaced the folder. The next pass handles whatever is there now.
    if (!["ENOENT", "ENOTDIR", "ELOOP"].includes(codeOf(error))) throw error;
  } finally {
    await handle?.close();
  }
}

/** Removes a file, a link or an empty folder. Returns false if a folder is not empty. */
async function tryRemove(path: PathLike): Promise<boolean> {
  try {
    await unlink(path).catch((error: unknown) => (codeOf(error) === "EISDIR" ? rmdir(path) : Promise.reject(error)));
    return true;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return true;
    if (["ENOTEMPTY", "EEXIST", "ENOTDIR"].includes(codeOf(error))) return false;
    throw error;
  }
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}
