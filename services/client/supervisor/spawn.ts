import { spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync, statSync, truncateSync } from "node:fs";
import type { Socket } from "node:net";
import { isSame, type ProcessIdentity, sendSignal } from "#client/process";
import { readChecked } from "#client/state";
import type { SupervisorPlaces } from "./places.ts";
import { INHERITED_CONNECTION } from "./protocol.ts";
import { findSupervisors } from "./search.ts";

const LOG_BYTES_MAX = 1024 * 1024;
const SIGKILL = 9;

/** A supervisor that this agent has started. It may have exited since. */
export interface SpawnedSupervisor {
  readonly pid: number | undefined;
  readonly hasEnded: boolean;
  /** Returns the inherited connection, once, if the supervisor has asked for it to be used. */
  takeConnection(): Socket | undefined;
  kill(): void;
}

/**
 * Starts a supervisor or a watchdog, which continues to run when the agent exits. It has its own session, writes to the
 * supervisor's log, and inherits only the PATH variable.
 */
export function spawnSupervisor(entry: string, places: SupervisorPlaces): SpawnedSupervisor {
  mkdirSync(places.directory, { recursive: true, mode: 0o700 });
  const log = openLog(places.log);
  const child = spawn(process.execPath, ["--max-semi-space-size=2", entry, places.directory], {
    detached: true,
    cwd: "/",
    env: { PATH: process.env["PATH"] ?? "/usr/local/bin:/usr/bin:/bin" },
    stdio: ["ignore", log, log, "pipe"],
  });
  // Node sets up no streams if it has run out of file descriptors.
  const inherited = child.pid === undefined ? undefined : (child.stdio[INHERITED_CONNECTION] as Socket);
  inherited?.unref().on("error", () => inherited.destroy());
  let isTaken = false;
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
  };
  child.once("error", end);
  child.once("exit", end);
  child.unref();
  if (log !== "ignore") closeSync(log);
  return {
    pid: child.pid,
    get hasEnded() {
      return hasEnded;
    },
    takeConnection() {
      if (isTaken || !inherited?.writable || inherited.readableLength === 0) return undefined;
      isTaken = true;
      return inherited.ref();
    },
    kill: () => void child.kill("SIGKILL"),
  };
}

function openLog(path: string): number | "ignore" {
  try {
    if (statSync(path).size > LOG_BYTES_MAX) truncateSync(path);
  } catch {
    // There is no log file yet.
  }
  try {
    return openSync(path, "a", 0o600);
  } catch {
    // Tasks need a supervisor even if the disk is read-only.
    return "ignore";
  }
}

/** Kills the current supervisor, if there is one. Its runs continue, and the next supervisor takes them over. */
export function killSupervisor(places: SupervisorPlaces): ProcessIdentity | undefined {
  const found = currentSupervisors(places);
  for (const supervisor of found) sendSignal(supervisor, SIGKILL);
  return found[0];
}

export function currentSupervisors(places: SupervisorPlaces): ProcessIdentity[] {
  const read = readChecked(places.self, { current: 1, oldest: 1 });
  const recorded = read.ok ? (read.value?.body as ProcessIdentity | undefined) : undefined;
  // The file may have been deleted, or may still name an earlier supervisor because the disk refuses writes.
  return recorded && isSame(recorded) ? [recorded] : findSupervisors(places.runs);
}
