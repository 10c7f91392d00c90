import { existsSync, fstatSync, openSync } from "node:fs";

/**
 * Returns a function that says whether a folder has been deleted and created again. The folder is kept open, so that a
 * deletion can be told from a move or from a file system that was mounted over it.
 */
export function replacementCheck(path: string): () => boolean {
  const descriptor = openSync(path, "r");
  return () => fstatSync(descriptor).nlink === 0 && existsSync(path);
}
