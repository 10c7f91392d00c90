import type { TimerHandle, Timers } from "#core/base";

/** Node's timers cannot wait longer than this, so a longer delay needs several of them. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Timers with names. A new timer replaces the one with the same name. */
export class NamedTimers {
  readonly #timers: Timers;
  readonly #running = new Map<string, TimerHandle>();
  #isStopped = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  arm(name: string, delayMs: number, run: () => void): void {
    this.disarm(name);
    if (this.#isStopped) return;
    const restMs = delayMs - TIMER_MS_MAX;
    const ring = (): void => {
      this.#running.delete(name);
      if (restMs > 0) this.arm(name, restMs, run);
      else run();
    };
    this.#running.set(name, this.#timers.after(Math.min(delayMs, TIMER_MS_MAX), ring));
  }

  disarm(name: string): void {
    this.#running.get(name)?.cancel();
    this.#running.delete(name);
  }

  /** Cancels all timers and ignores new ones, because a pending timer would keep the agent from exiting. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#running.values()) timer.cancel();
    this.#running.clear();
  }
}
