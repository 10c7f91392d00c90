import type { Timers } from "#core/base";

/** Lets one loop sleep until a time has passed or something has happened. The loop must check its state after each sleep. */
export class Alarm {
  readonly #timers: Timers;
  #wake: (() => void) | undefined;
  #isStopped = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  isStopped(): boolean {
    return this.#isStopped;
  }

  /** Sleeps until the delay has passed or the alarm rings. Meanwhile, `ring` is registered in `listeners`. */
  async sleep(delayMs: number, listeners?: Set<() => void>): Promise<void> {
    if (this.#isStopped) return;
    const timer = delayMs === Infinity ? undefined : this.#timers.after(Math.max(0, delayMs), this.ring);
    listeners?.add(this.ring);
    await new Promise<void>((wake) => (this.#wake = wake));
    listeners?.delete(this.ring);
    timer?.cancel();
  }

  readonly ring = (): void => this.#wake?.();

  stop(): void {
    this.#isStopped = true;
    this.ring();
  }
}
