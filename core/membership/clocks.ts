import type { Clock } from "#core/base";
import type { ServerReport } from "./report.ts";

/** Wall clocks that differ by less count as equal. A node is silent for longer before any wait for it begins. */
export const CLOCK_TOLERANCE_MS = 5000;
/** A slower answer says too little about the moment at which the other server read its clock. */
const ROUND_TRIP_MAX_MS = 2000;

/** Returns the wall time at which the monotonic clock was 0. It changes only when somebody sets the wall clock. */
export function clockOriginMs(clock: Clock): number {
  return clock.nowMs() - clock.monotonicMs();
}

/** Compares the wall clocks of other servers with the clock of this one. */
export class ServerClocks {
  readonly #clock: Clock;
  /** The origins of the other clocks, measured against the monotonic clock of this server, by server id. */
  readonly #originsMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes a report that has just arrived. `askedMs` is the monotonic time of the request. */
  note({ id, nowMs }: ServerReport, askedMs: number): void {
    const answeredMs = this.#clock.monotonicMs();
    if (nowMs !== undefined && answeredMs - askedMs <= ROUND_TRIP_MAX_MS)
      this.#originsMs.set(id, nowMs - (askedMs + answeredMs) / 2);
  }

  keepOnly(reports: readonly ServerReport[]): void {
    const ids = new Set(reports.map(({ id }) => id));
    for (const id of this.#originsMs.keys()) if (!ids.has(id)) this.#originsMs.delete(id);
  }

  originMsOf(id: string): number | undefined {
    return this.#originsMs.get(id);
  }

  /** Describes the clocks that differ. The texts omit the measured values, so that they stay the same in each round. */
  findMistakes(reports: readonly ServerReport[]): string[] {
    const ownMs = clockOriginMs(this.#clock);
    return reports.flatMap(({ id, name }) => {
      const aheadMs = (this.#originsMs.get(id) ?? ownMs) - ownMs;
      if (Math.abs(aheadMs) <= CLOCK_TOLERANCE_MS) return [];
      const difference = `more than ${CLOCK_TOLERANCE_MS / 1000} s ${aheadMs > 0 ? "ahead of" : "behind"}`;
      return `the clock of server ${name} is ${difference} the clock of this server; check the time service on both`;
    });
  }
}
