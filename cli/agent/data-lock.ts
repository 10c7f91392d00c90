import { readdirSync, readlinkSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { isOutOfSpace } from "#server/log";
import { isKernelLocked, takeKernelLock } from "./kernel-lock.ts";

interface Holder extends ProcessIdentity {
  /** The inode of the folder. If it differs, the lock was copied along with the directory and does not count. */
  readonly folder: number;
}

const LOCK_NAME = /^lock\.(\d+)$/;
/** A link that reserves the room for the next lock, so that an agent can restart without a free inode or block. */
const SPARE_NAME = "lock.spare";
const KERNEL_LOCK_NAME = "lock.kernel";
/** A process that was just killed may keep its kernel lock for a moment. These attempts take about three seconds. */
const KERNEL_LOCK_ATTEMPTS = 30;
const KERNEL_LOCK_WAIT_SECONDS = 3;

/**
 * Locks the data directory for this process until it exits. Two agents on one directory would each write their own log,
 * and the next start would use only one of them.
 */
export function lockDataDirectory(root: string): Result<void> {
  for (let attempt = 0; attempt < KERNEL_LOCK_ATTEMPTS; attempt++) {
    const holder = livingHolder(root, newestLock(root));
    if (holder) return inUse(root, `process ${holder.pid}`);
    if (takeKernelLock(join(root, KERNEL_LOCK_NAME))) return takeNumberedLock(root);
  }
  return inUse(root, "a process in another container");
}

/** Whether an agent that this process cannot see uses the directory. A lock that names a pid does not reveal it. */
export function isUsedByOtherContainer(root: string): boolean {
  const path = join(root, KERNEL_LOCK_NAME);
  if (!isKernelLocked(path, 0) || livingHolder(root, newestLock(root))) return false;
  return isKernelLocked(path, KERNEL_LOCK_WAIT_SECONDS);
}

function inUse(root: string, user: string): Result<never> {
  return err("conflict", `data directory ${root} is in use by ${user}`, {
    field: "data_dir",
    hint: "stop that agent first, or give this one another data_dir",
  });
}

/**
 * Takes the lock that names its holder. It also works where the kernel's lock is missing, and against version 0.1.0.
 *
 * A lock is a symbolic link whose target names the holder, because the system creates a link together with its target
 * atomically. Locks are numbered, and the highest number is the valid one. If the holder is dead, a process creates the
 * lock with the next number instead of replacing the old file. If several processes start at the same time, only one
 * can therefore succeed. The highest lock is never removed: a slow process may still create a lock with a lower number,
 * and must then see that it has lost.
 */
export function takeNumberedLock(root: string): Result<void> {
  const folder = statSync(root).ino;
  for (;;) {
    const newest = newestLock(root);
    const holder = livingHolder(root, newest);
    if (holder) return inUse(root, `process ${holder.pid}`);
    const own = newest + 1;
    const target = JSON.stringify({ ...identify(process.pid), folder });
    if (!create(root, own, target)) continue;
    const isNewest = newestLock(root) === own;
    const removable = isNewest ? lockNumbers(root).filter((number) => number < own) : [own];
    for (const number of removable) rmSync(pathOf(root, number), { force: true });
    if (!isNewest) continue;
    reserveRoom(root, target);
    return ok(undefined);
  }
}

function pathOf(root: string, number: number): string {
  return join(root, `lock.${number}`);
}

function lockNumbers(root: string): number[] {
  return readdirSync(root).flatMap((name) => LOCK_NAME.exec(name)?.slice(1).map(Number) ?? []);
}

function newestLock(root: string): number {
  return Math.max(0, ...lockNumbers(root));
}

function livingHolder(root: string, number: number): Holder | undefined {
  const holder = readHolder(root, number);
  return holder?.folder === statSync(root).ino && isSame(holder) ? holder : undefined;
}

/** Returns undefined if there is no such lock, or if it does not name a process, for example after a power failure. */
function readHolder(root: string, number: number): Holder | undefined {
  try {
    return JSON.parse(readlinkSync(pathOf(root, number))) as Holder;
  } catch {
    return undefined;
  }
}

/** Creates a lock. Returns false if another process was faster. */
function create(root: string, number: number, target: string): boolean {
  try {
    return link(target, pathOf(root, number));
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    rmSync(join(root, SPARE_NAME), { force: true });
    return link(target, pathOf(root, number));
  }
}

function reserveRoom(root: string, target: string): void {
  try {
    link(target, join(root, SPARE_NAME));
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
  }
}

/** Returns false if the path exists already. */
function link(target: string, path: string): boolean {
  try {
    symlinkSync(target, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}
