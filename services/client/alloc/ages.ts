import type { Clock } from "#core/base";

/**
 * Measures the time since a wall-clock timestamp. Each timestamp is converted to the monotonic clock when it is first
 * seen, so a later jump of the wall clock does not change its age.
 */
export class Ages {
  readonly #clock: Clock;
  /** Maps wall-clock timestamps to the same instants on the monotonic clock. */
  readonly #known = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  ageMs(instantMs: number): number {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#known.get(instantMs) ?? nowMs - Math.max(0, this.#clock.nowMs() - instantMs);
    this.#known.set(instantMs, known);
    return nowMs - known;
  }

  clear(): void {
    this.#known.clear();
  }
}
