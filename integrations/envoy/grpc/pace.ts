import { randomUUID } from "node:crypto";
import { type Timers, Turns } from "#core/base";

/** A client may use this much time at once, which is far more than the largest configuration needs. */
const BURST_MS = 2_000;
/** After that, it may use this share of the time. */
const SHARE = 0.25;
/** A step that seems to take longer was interrupted, for example on a busy machine, which is not the client's fault. */
const CHARGED_MS_MAX = 200;

/** All servers share the time, just as they share the event loop. */
const turns = new Turns(setImmediate, { countMax: Infinity, nowMs: () => performance.now() });

/**
 * Decides when the connections of one server may handle their input. A short request can cause work in proportion to
 * the whole configuration, so the time is measured and not the bytes. Each connection waits with at most one step.
 */
export class Pace {
  readonly #caller = randomUUID();
  readonly #timers: Timers | undefined;
  readonly #nowMs: () => number;
  /** The time at which the client will have regained all the time that it has used. */
  #regainedAtMs = -Infinity;
  #resting: (() => void)[] | undefined;

  /** Without timers, the steps are only spread over turns of the event loop, and their total time is not limited. */
  constructor(timers: Timers | undefined, nowMs = () => performance.now()) {
    this.#timers = timers;
    this.#nowMs = nowMs;
  }

  run(step: () => void): void {
    if (this.#resting) return void this.#resting.push(step);
    const restMs = this.#regainedAtMs - BURST_MS / SHARE - this.#nowMs();
    if (restMs <= 0 || !this.#timers) return turns.add(() => this.#charge(step), this.#caller);
    const resting = (this.#resting = [step]);
    this.#timers.after(Math.ceil(restMs), () => {
      this.#resting = undefined;
      for (const each of resting) this.run(each);
    });
  }

  #charge(step: () => void): void {
    const startMs = this.#nowMs();
    step();
    const usedMs = Math.min(this.#nowMs() - startMs, CHARGED_MS_MAX);
    this.#regainedAtMs = Math.max(this.#regainedAtMs, startMs) + usedMs / SHARE;
  }
}
