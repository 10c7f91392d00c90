import { type Timers, Turns } from "#core/base";
import type { CheckAnswer, Probe } from "#core/discovery";
import { timeLimit } from "#client/waiting";
import { askHttp } from "./http.ts";
import { askTcp } from "./tcp.ts";

/**
 * While this many checks run, further ones wait for their turn. Each allocation may always run one, so that the hanging
 * checks of one job cannot make the services of another look unhealthy.
 */
const AT_ONCE_MAX = 64;
/** A check can fail without any input or output, so a long queue would otherwise block the event loop until it is empty. */
const STARTS_PER_TURN_MAX = 8;
/** The upper limit for the timeout of a check. It bounds the time for which a hanging check delays others. */
const TIMEOUT_MAX_MS = 60_000;

/** Runs the health checks of all allocations on this node. */
export class Prober {
  readonly #timers: Timers;
  readonly #waiting = new Map<unknown, (() => void)[]>();
  readonly #runningOf = new Map<unknown, number>();
  readonly #starts = new Turns(setImmediate, { countMax: STARTS_PER_TURN_MAX });
  #running = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Resolves with the answer, or with a failure after `timeoutMs` or as soon as `signal` aborts. It never rejects.
   * `owner` identifies the allocation.
   */
  async ask(probe: Probe, timeoutMs: number, signal: AbortSignal, owner?: unknown): Promise<CheckAnswer> {
    await this.#turn(owner);
    await new Promise<void>((resolve) => this.#starts.add(resolve));
    const over = new AbortController();
    const end = (): void => over.abort();
    const timer = timeLimit(this.#timers, Math.min(timeoutMs, TIMEOUT_MAX_MS), end);
    signal.addEventListener("abort", end, { once: true });
    if (signal.aborted) end();
    try {
      return await (probe.kind === "http" ? askHttp(probe, over.signal) : askTcp(probe, over.signal));
    } finally {
      over.abort();
      timer.cancel();
      signal.removeEventListener("abort", end);
      this.#done(owner);
    }
  }

  async #turn(owner: unknown): Promise<void> {
    if (this.#hasRoomFor(owner)) return this.#count(owner, 1);
    const queue = this.#waiting.get(owner) ?? [];
    this.#waiting.set(owner, queue);
    await new Promise<void>((resolve) => queue.push(resolve));
  }

  /** Lets a waiting check run. The allocations take turns, but one that has no running check goes first. */
  #done(owner: unknown): void {
    this.#count(owner, -1);
    const [next] = this.#waiting.has(owner) && !this.#runningOf.has(owner) ? [owner] : this.#waiting.keys();
    const queue = this.#waiting.get(next);
    if (!queue || !this.#hasRoomFor(next)) return;
    this.#count(next, 1);
    queue.shift()?.();
    this.#waiting.delete(next);
    if (queue.length > 0) this.#waiting.set(next, queue);
  }

  #hasRoomFor(owner: unknown): boolean {
    return this.#running < AT_ONCE_MAX || !this.#runningOf.has(owner);
  }

  #count(owner: unknown, change: 1 | -1): void {
    this.#running += change;
    const count = (this.#runningOf.get(owner) ?? 0) + change;
    if (count > 0) this.#runningOf.set(owner, count);
    else this.#runningOf.delete(owner);
  }
}
