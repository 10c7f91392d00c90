import type { Clock } from "#core/base";
import { CLOCK_TOLERANCE_MS, clockOriginMs } from "#core/membership";

/** Notices when the wall clock has been changed, by comparing it with the monotonic clock. */
export class ClockJumps {
  readonly #clock: Clock;
  #originMs: number;

  /** With the origin of another server's clock, the difference from that clock counts as the first jump. */
  constructor(clock: Clock, originMs = clockOriginMs(clock)) {
    this.#clock = clock;
    this.#originMs = originMs;
  }

  /** Returns how far the clock has jumped forward since the last call, or 0 if it has not jumped. */
  takeMs(): number {
    const jumpMs = clockOriginMs(this.#clock) - this.#originMs;
    this.#originMs += jumpMs;
    return Math.abs(jumpMs) > CLOCK_TOLERANCE_MS ? jumpMs : 0;
  }
}
