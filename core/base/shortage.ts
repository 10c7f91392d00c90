/**
 * Recognizes errors that mean that the machine lacks a resource. They are recognized by their text, because many come
 * from other processes, such as the supervisor or a driver, which pass on nothing else.
 */
import type { Failure } from "./failure.ts";

export function meansOutOfFiles(message: string): boolean {
  return /\bE[MN]FILE\b|too many open files/i.test(message);
}

export function meansOutOfSpace(message: string): boolean {
  return /\b(ENOSPC|EDQUOT)\b|no space left on device|disk quota exceeded|disk is full/i.test(message);
}

/** Whether an error is a shortage or fault of the machine, which may pass and says nothing about a task. */
export function meansNodeTrouble(message: string): boolean {
  const others = /\b(ENOMEM|ENOBUFS|EAGAIN|EIO|EROFS)\b|cannot allocate memory|resource temporarily unavailable/i;
  return meansOutOfFiles(message) || meansOutOfSpace(message) || others.test(message);
}

/** Like `meansNodeTrouble`, for a failure in this process. Its message is ignored, because a job can choose parts of it. */
export function isCausedByNode({ cause }: Failure): boolean {
  return meansNodeTrouble((cause as { code?: string } | undefined)?.code ?? "");
}

export const OPEN_FILES_HINT = "raise the agent's limit of open files (LimitNOFILE with systemd, or ulimit -n)";

/** Returns the hint for a file that cannot be written. */
export function storageHint(message: string, diskHint = "free space on that disk"): string {
  return meansOutOfFiles(message) ? OPEN_FILES_HINT : diskHint;
}
