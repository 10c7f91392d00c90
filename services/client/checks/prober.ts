import type { Clock, Timers } from "#core/base";
import type { CheckAnswer, Probe } from "#core/discovery";
import { askHttp } from "./http.ts";
import { askTcp } from "./tcp.ts";

/** The maximum number of checks that run at the same time. The others wait for their turn. */
const AT_ONCE_MAX = 64;
/** The upper limit for the timeout of a check. Without it, a few hanging services could block all other checks. */
const TIMEOUT_MAX_MS = 60_000;
/** If a timeout fires later than this, the agent was suspended or busy, and may have overlooked the answer. */
const LATE_MS = 250;

/** Runs the health checks of all allocations on this node. */
export class Prober {
  readonly #timers: Timers;
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(timers: Timers, clock: Clock) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /**
   * Resolves with the answer, or with a failure after `timeoutMs` or as soon as `signal` aborts. It never rejects. If the
   * agent itself was not running when the time was up, the service gets that time once more.
   */
  async ask(probe: Probe, timeoutMs: number, signal: AbortSignal): Promise<CheckAnswer> {
    await this.#turn();
    const over = new AbortController();
    const end = (): void => over.abort();
    const limitMs = Math.min(timeoutMs, TIMEOUT_MAX_MS);
    const dueMs = this.#clock.monotonicMs() + limitMs;
    let timer = this.#timers.after(limitMs, () => {
      if (this.#clock.monotonicMs() > dueMs + LATE_MS) timer = this.#timers.after(limitMs, end);
      else end();
    });
    signal.addEventListener("abort", end, { once: true });
    if (signal.aborted) end();
    try {
      return await (probe.kind === "http" ? askHttp(probe, over.signal) : askTcp(probe, over.signal));
    } finally {
      over.abort();
      timer.cancel();
      signal.removeEventListener("abort", end);
      this.#done();
    }
  }

  /** Resolves when fewer than `AT_ONCE_MAX` checks are running. */
  #turn(): Promise<void> {
    if (this.#running < AT_ONCE_MAX) {
      this.#running++;
      return Promise.resolve();
    }
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Lets the check that has waited longest run next. */
  #done(): void {
    const next = this.#waiting.shift();
    if (next) next();
    else this.#running--;
  }
}
