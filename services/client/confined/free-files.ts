/**
 * The system frees a deleted file in the call that drops the last reference to it. That takes many seconds if a task has
 * made the file huge or fragmented, so this call is made in the thread pool.
 */
import { close, closeSync, constants, fstatSync, openSync, renameSync, unlinkSync } from "node:fs";
import { platform } from "node:os";
import { codeOf } from "./failure.ts";

/**
 * The flag O_PATH, which Node has no name for. Opening a file with it needs no read permission, and has no side effects
 * on devices and pipes.
 */
export const PATH_ONLY = 0o10000000;
/** Files up to this size are freed at once. */
const TINY_BYTES = 64 * 1024;
/** Files above this size have a queue of their own, so that they do not hold up ordinary rotations. */
const LARGE_BYTES = 16 * 1024 * 1024;

/** Each queue takes one thread of the pool, which leaves the others for the rest of the process. */
const queues = { ordinary: Promise.resolve(), large: Promise.resolve() };

/** Is told about work that continues in the background, so that it can slow down whoever causes that work. */
interface Pace {
  track(work: Promise<void>): void;
}

export function closeFile(file: number, pace?: Pace): void {
  const { nlink, size, blocks } = fstatSync(file);
  const bytes = Math.max(size, blocks * 512);
  if (nlink > 0 || bytes <= TINY_BYTES) return closeSync(file);
  const kind = bytes > LARGE_BYTES ? "large" : "ordinary";
  queues[kind] = queues[kind].then(() => new Promise((resolve) => close(file, () => resolve())));
  pace?.track(queues[kind]);
}

export function removeFile(path: string, pace?: Pace): void {
  whileHolding(path, () => unlinkSync(path), pace);
}

/** Renames a file, which replaces any file at the target. */
export function replaceFile(source: string, target: string): void {
  whileHolding(target, () => renameSync(source, target));
}

function whileHolding(path: string, unlink: () => void, pace?: Pace): void {
  const file = hold(path);
  try {
    unlink();
  } finally {
    if (file !== undefined) closeFile(file, pace);
  }
}

/** Only Linux can hold a file without opening it, which matters because it may be a device. */
function hold(path: string): number | undefined {
  try {
    return platform() === "linux" ? openSync(path, PATH_ONLY | constants.O_NOFOLLOW) : undefined;
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return undefined;
    throw cause;
  }
}
