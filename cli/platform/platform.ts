import { randomBytes, randomInt } from "node:crypto";
import { performance } from "node:perf_hooks";
import type { Clock, Random, TimerHandle, Timers } from "#core/base";

/**
 * The state cannot hold instants after the year 2262, and deadlines may lie 100 years ahead. A log entry with a later
 * time would crash the server at every start, even after the clock has been corrected.
 */
const LATEST_MS = Date.UTC(2150, 0);

/** The clock of the machine. */
export const systemClock: Clock = {
  nowMs: () => Math.min(Date.now(), LATEST_MS),
  monotonicMs: () => performance.now(),
};

/** This is a class, because a server holds a timer for each blocking query, and a closure would take more memory. */
class SystemTimer implements TimerHandle {
  readonly #timeout: NodeJS.Timeout;

  constructor(delayMs: number, run: () => void) {
    // The delay of setTimeout must fit in 31 bits. A longer timer fires early, so its owner has to check the time and
    // wait again.
    this.#timeout = setTimeout(run, Math.min(delayMs, 2 ** 31 - 1));
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }
}

export const systemTimers: Timers = { after: (delayMs, run) => new SystemTimer(delayMs, run) };

/** The random number generator of the machine. */
export const systemRandom: Random = {
  below: (bound) => randomInt(0, bound),
  fraction: () => randomInt(0, 2 ** 47) / 2 ** 47,
  bytes: (length) => new Uint8Array(randomBytes(length)),
};
