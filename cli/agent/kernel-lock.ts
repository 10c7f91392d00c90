import { spawnSync } from "node:child_process";
import { closeSync, existsSync, openSync } from "node:fs";
import { isOutOfSpace } from "#server/log";

const WAIT_SECONDS = 0.1;
/** The exit code that `flock` is asked to use for a lock that is taken, to tell this from its other failures. */
const TAKEN = 75;

/**
 * Locks a file in the kernel until this process exits, and returns false if another process holds the lock. Unlike a
 * pid, such a lock is visible in all containers. If the system cannot provide the lock, the result is true.
 *
 * Node cannot call flock(2), so the program `flock` does it on a descriptor that it inherits. The lock belongs to the open
 * file, and therefore outlasts that program.
 */
export function takeKernelLock(path: string): boolean {
  const descriptor = open(path);
  if (descriptor === undefined) return true;
  const words = [`--timeout=${WAIT_SECONDS}`, `--conflict-exit-code=${TAKEN}`, "3"];
  const { status } = spawnSync("flock", words, { stdio: ["ignore", "ignore", "ignore", descriptor] });
  if (status !== 0) closeSync(descriptor);
  return status !== TAKEN;
}

/** Whether another process holds the lock, and does not release it within `waitSeconds`. */
export function isKernelLocked(path: string, waitSeconds: number): boolean {
  const words = [`--timeout=${waitSeconds}`, `--conflict-exit-code=${TAKEN}`, path, "true"];
  return existsSync(path) && spawnSync("flock", words, { stdio: "ignore" }).status === TAKEN;
}

/** Other users may not read the file, because anybody who can open it could keep the agent from starting. */
function open(path: string): number | undefined {
  try {
    return openSync(path, "a", 0o600);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    return undefined;
  }
}
