import { randomBytes, randomInt } from "node:crypto";
import type { Clock, Random, Timers } from "#core/base";

/** The clock of the machine. */
export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
};

export const systemTimers: Timers = {
  after(delayMs, run) {
    // The delay of setTimeout must fit in 31 bits. A longer timer fires early, so its owner has to check the time and
    // wait again.
    const handle = setTimeout(run, Math.min(delayMs, 2 ** 31 - 1));
    return { cancel: () => clearTimeout(handle) };
  },
};

/** The random number generator of the machine. */
export const systemRandom: Random = {
  below: (bound) => randomInt(0, bound),
  fraction: () => randomInt(0, 2 ** 47) / 2 ** 47,
  bytes: (length) => new Uint8Array(randomBytes(length)),
};
