import { spawn } from "node:child_process";
import { closeSync, mkdirSync, openSync, statSync, truncateSync } from "node:fs";
import { isSame, type ProcessIdentity, sendSignal } from "#client/process";
import { readChecked } from "#client/state";
import type { SupervisorPlaces } from "./places.ts";

const LOG_BYTES_MAX = 1024 * 1024;
const SIGKILL = 9;

/** A supervisor that this agent has started. It may have exited since. */
export interface SpawnedSupervisor {
  readonly hasEnded: boolean;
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
    stdio: ["ignore", log, log],
  });
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
  };
  child.once("error", end);
  child.once("exit", end);
  child.unref();
  closeSync(log);
  return {
    get hasEnded() {
      return hasEnded;
    },
    kill: () => void child.kill("SIGKILL"),
  };
}

function openLog(path: string): number {
  try {
    if (statSync(path).size > LOG_BYTES_MAX) truncateSync(path);
  } catch {
    // There is no log file yet.
  }
  return openSync(path, "a", 0o600);
}

/** Kills the current supervisor, if there is one. Its runs continue, and the next supervisor takes them over. */
export function killSupervisor(places: SupervisorPlaces): ProcessIdentity | undefined {
  const read = readChecked(places.self, { current: 1, oldest: 1 });
  if (!read.ok || read.value === undefined) return undefined;
  const self = read.value.body as ProcessIdentity;
  if (isSame(self)) sendSignal(self, SIGKILL);
  return self;
}
