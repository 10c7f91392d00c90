import type { Clock, Random, TimerHandle, Timers } from "#core/base";

interface DeliveryOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

type Action = () => void | Promise<void>;

/** Delays restarts, signals and scripts by their splay. Equal actions are merged, so that they cannot pile up. */
export class Deliveries {
  readonly #options: DeliveryOptions;
  readonly #onDelivered: () => void;
  readonly #waiting = new Map<string, { readonly dueMs: number; readonly timer: TimerHandle }>();
  readonly #running = new Set<Promise<void>>();

  constructor(options: DeliveryOptions, onDelivered: () => void) {
    this.#options = options;
    this.#onDelivered = onDelivered;
  }

  get isIdle(): boolean {
    return this.#waiting.size === 0 && this.#running.size === 0;
  }

  /** Replaces a waiting action that has the same key. The earlier of their times applies. */
  add(key: string, splayMs: number, act: Action): void {
    const { clock, timers, random } = this.#options;
    const earlier = this.#waiting.get(key);
    earlier?.timer.cancel();
    if (splayMs <= 0) return this.#run(key, act);
    const nowMs = clock.monotonicMs();
    const dueMs = Math.min(nowMs + Math.floor(random.fraction() * splayMs), earlier?.dueMs ?? Infinity);
    this.#waiting.set(key, {
      dueMs,
      timer: timers.after(Math.max(0, Math.ceil(dueMs - nowMs)), () => this.#run(key, act)),
    });
  }

  stop(): void {
    for (const { timer } of this.#waiting.values()) timer.cancel();
  }

  #run(key: string, act: Action): void {
    this.#waiting.delete(key);
    const done = Promise.resolve(act());
    // An action that is still queued for the task returns the same promise again.
    if (this.#running.has(done)) return;
    this.#running.add(done);
    void done.then(() => {
      this.#running.delete(done);
      this.#onDelivered();
    });
  }
}
