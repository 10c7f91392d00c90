import type { Clock, Failure, Logger, Random, Timers } from "#core/base";
import { SliceQueue } from "#server/worker";

/** A process has one event loop, so it needs only one queue. */
export const slices = new SliceQueue(setImmediate);

export interface Machine {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Ends the process because the state can no longer be trusted. */
  readonly stop: (reason: Failure) => void;
}
