import type { Clock, TimerHandle, Timers } from "#core/base";
import type { TimerEffect } from "#core/raft";

interface TimerPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly afterInput: (run: () => void) => void;
}

/** Raft's only timer. It never fires early, because Raft would ignore an early event and not set a new timer. */
export class RaftTimer {
  readonly #ports: TimerPorts;
  readonly #fire: () => void;
  #latest: TimerEffect | undefined;
  #handle: TimerHandle | undefined;

  constructor(ports: TimerPorts, fire: () => void) {
    this.#ports = ports;
    this.#fire = fire;
  }

  arm(effect: TimerEffect): void {
    const { clock, timers, afterInput } = this.#ports;
    this.cancel();
    this.#latest = effect;
    if (effect.afterInput) return afterInput(() => this.#latest === effect && this.#fire());
    const remainingMs = (): number => Math.max(0, Math.ceil(effect.atMs - clock.monotonicMs()));
    // Node.js counts whole milliseconds from the start of the event loop's turn, so its timers can fire too early.
    this.#handle = timers.after(remainingMs(), () => (remainingMs() > 0 ? this.arm(effect) : this.#fire()));
  }

  /** Sets the latest timer again, even if it has already fired. */
  resume(): void {
    if (this.#latest) this.arm(this.#latest);
  }

  cancel(): void {
    this.#handle?.cancel();
    this.#latest = undefined;
  }
}
