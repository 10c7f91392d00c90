import { execFile } from "node:child_process";
import { promisify } from "node:util";

/**
 * Waits until everything in a folder would survive a power failure. It syncs the whole file system, which is much
 * faster than syncing thousands of files one by one. Node has no function for syncing a file system, so this runs
 * sync(1).
 */
export async function syncTree(root: string, signal: AbortSignal): Promise<void> {
  await promisify(execFile)("sync", ["-f", root], { signal });
}
