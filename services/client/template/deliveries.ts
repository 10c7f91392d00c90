import type { Clock, Random, TimerHandle, Timers } from "#core/base";
import type { Change } from "#core/template";

interface DeliveryOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

type Action = () => void | Promise<void>;

/** Returns the key of the action that tells a task of a change in this template. */
export function deliveryKey(id: string, change: Change): string {
  if (change.mode === "signal") return `signal ${change.signal}`;
  return change.mode === "script" ? `script ${id}` : change.mode;
}

/** Delays restarts, signals and scripts by their splay. Equal actions are merged, so that they cannot pile up. */
export class Deliveries {
  readonly #options: DeliveryOptions;
  readonly #onDelivered: () => void;
  readonly #waiting = new Map<string, { readonly dueMs: number; readonly timer: TimerHandle }>();
  readonly #running = new Map<Promise<void>, string>();

  constructor(options: DeliveryOptions, onDelivered: () => void) {
    this.#options = options;
    this.#onDelivered = onDelivered;
  }

  /** The keys of the actions that wait or have not finished. */
  get pending(): ReadonlySet<string> {
    return new Set([...this.#waiting.keys(), ...this.#running.values()]);
  }

  /** Drops the restarts and signals, which a task that starts with the newest files does not need. */
  keepOnlyScripts(): void {
    for (const [key, { timer }] of this.#waiting) {
      if (key.startsWith("script ")) continue;
      timer.cancel();
      this.#waiting.delete(key);
    }
    for (const [done, key] of this.#running) if (!key.startsWith("script ")) this.#running.delete(done);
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
    this.#running.set(done, key);
    void done.then(() => {
      this.#running.delete(done);
      this.#onDelivered();
    });
  }
}
