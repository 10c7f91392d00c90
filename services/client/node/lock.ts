import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { identify, isSame, type ProcessIdentity } from "#client/process";

const LOCK_BYTES = 128;

/**
 * Locks a state directory for this process. Without the lock, two clients on the same directory would start every task
 * twice.
 */
export function lockDirectory(stateDirectory: string): Result<Disposable> {
  const path = join(stateDirectory, "lock");
  const self = JSON.stringify(identify(process.pid)).padEnd(LOCK_BYTES);
  try {
    if (!take(path, self)) {
      const holder = lockHolder(stateDirectory);
      if (holder && isSame(holder) && holder.pid !== process.pid)
        return err("conflict", `${stateDirectory} is in use by process ${holder.pid}`, {
          hint: "stop that agent, or give this one another data_dir",
        });
      writeFileSync(path, self, { flag: "r+" });
    }
    return ok({ [Symbol.dispose]: () => release(path) });
  } catch (cause) {
    return err("io", `cannot lock ${stateDirectory}: ${(cause as Error).message}`, { cause: cause as Error });
  }
}

/** Returns the process that took the lock last, whether or not it is still alive. */
export function lockHolder(stateDirectory: string): ProcessIdentity | undefined {
  try {
    return JSON.parse(readFileSync(join(stateDirectory, "lock"), "utf8")) as ProcessIdentity;
  } catch {
    return undefined;
  }
}

/** Blanks the file instead of removing it, so that the next agent needs no free space to take the lock. */
function release(path: string): void {
  try {
    writeFileSync(path, " ".repeat(LOCK_BYTES), { flag: "r+" });
  } catch {
    // The lock also ends with this process.
  }
}

function take(path: string, text: string): boolean {
  try {
    writeFileSync(path, text, { mode: 0o600, flag: "wx" });
    return true;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw cause;
  }
}
