const COUNTED_KEYS_MAX = 100_000;

/**
 * A fixed-window rate limiter with a separate count for each key. All counts are reset together, by the first `take`
 * after the window has ended, so no timer is needed.
 */
export class RateWindow {
  readonly #eventsMax: number;
  readonly #periodMs: number;
  readonly #counts = new Map<string, number>();
  #endMs = -Infinity;

  constructor(eventsMax: number, periodMs: number) {
    this.#eventsMax = eventsMax;
    this.#periodMs = periodMs;
  }

  take(key: string, nowMs: number): boolean {
    // When there are too many keys, all counts are reset, because refusing new keys would let an attacker lock everybody out.
    if (nowMs >= this.#endMs || this.#counts.size >= COUNTED_KEYS_MAX) {
      this.#counts.clear();
      this.#endMs = nowMs + this.#periodMs;
    }
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    return count <= this.#eventsMax;
  }
}
