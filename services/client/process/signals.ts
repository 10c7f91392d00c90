import { constants } from "node:os";
import { err, ok, type Result } from "#core/base";
import { canIdentify, identify, isSame, type ProcessIdentity } from "./identity.ts";

const numbers: ReadonlyMap<string, number> = new Map(Object.entries(constants.signals));

/**
 * Returns the number of a signal such as `SIGTERM`, `sigterm` or `term`. Returns undefined if this system does not have
 * it.
 */
export function signalNumber(name: string): number | undefined {
  const upper = name.trim().toUpperCase();
  return numbers.get(upper.startsWith("SIG") ? upper : `SIG${upper}`);
}

/** Sends a signal to `target`, and not to a process that reuses its pid. Fails with `not_found` if it has exited. */
export function sendSignal(target: ProcessIdentity, signal: number): Result<void> {
  if (isSame(target)) return send(target.pid, signal);
  if (canIdentify()) return err("not_found", `process ${target.pid} has ended`);
  return err("io", `process ${process.pid} cannot look up process ${target.pid}; check its limit of open files`);
}

/**
 * Sends a signal to the process group of `leader`. This is possible only while the leader lives, because afterwards the
 * group id could belong to other processes.
 */
export function sendToGroup(leader: ProcessIdentity, signal: number): Result<void> {
  if (!isSame(leader)) return err("not_found", `process group ${leader.pid} has no leader`);
  return send(-leader.pid, signal);
}

/**
 * Sends a signal to the process group of a leader that may have ended. The caller must have seen the group a moment ago,
 * because the id of an empty group is reused in the end.
 */
export function sendToRecentGroup(leader: ProcessIdentity, signal: number): Result<void> {
  return identify(leader.pid) ? sendToGroup(leader, signal) : send(-leader.pid, signal);
}

function send(pid: number, signal: number): Result<void> {
  try {
    process.kill(pid, signal);
    return ok(undefined);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    return err(code === "ESRCH" ? "not_found" : "io", message, { cause: cause as Error });
  }
}
