import { backoffMs, type TimerHandle } from "#core/base";
import type { CsiPorts } from "./ports.ts";

const BACKOFF = { firstMs: 250, longestMs: 10_000 };
const RUNNING_MAX = 64;

interface Duty {
  /** Returns false if it has to be tried again. */
  readonly work: () => Promise<boolean>;
  readonly failures: number;
  timer?: TimerHandle;
}

/** Repeats work until it succeeds, and keeps work on the same object from overlapping. */
export class Duties {
  readonly #ports: Pick<CsiPorts, "timers" | "random">;
  readonly #duties = new Map<string, Duty>();
  readonly #due = new Set<string>();
  readonly #running = new Set<string>();
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(ports: Pick<CsiPorts, "timers" | "random">) {
    this.#ports = ports;
  }

  /** Adds a duty, or replaces the one with the same key. It begins after the current log entry has been applied. */
  add(key: string, work: Duty["work"]): void {
    this.#plan(key, { work, failures: 0 }, 0);
  }

  clear(): void {
    for (const { timer } of this.#duties.values()) timer?.cancel();
    this.#duties.clear();
    this.#due.clear();
  }

  /** Runs `work` after all earlier work with the same key. */
  async inTurn<T>(key: string, work: () => Promise<T>): Promise<T> {
    const turn = (this.#turns.get(key) ?? Promise.resolve()).then(work, work);
    this.#turns.set(key, turn);
    try {
      return await turn;
    } finally {
      if (this.#turns.get(key) === turn) this.#turns.delete(key);
    }
  }

  #plan(key: string, duty: Duty, delayMs: number): void {
    this.#duties.get(key)?.timer?.cancel();
    this.#duties.set(key, duty);
    this.#due.delete(key);
    duty.timer = this.#ports.timers.after(delayMs, () => {
      this.#due.add(key);
      this.#startDue();
    });
  }

  #startDue(): void {
    for (const key of this.#due) {
      if (this.#running.size >= RUNNING_MAX) return;
      const duty = this.#duties.get(key);
      if (duty && !this.#running.has(key)) void this.#run(key, duty);
    }
  }

  async #run(key: string, duty: Duty): Promise<void> {
    this.#due.delete(key);
    this.#running.add(key);
    const isDone = await duty.work();
    this.#running.delete(key);
    if (this.#duties.get(key) === duty) {
      if (isDone) this.#duties.delete(key);
      else
        this.#plan(
          key,
          { work: duty.work, failures: duty.failures + 1 },
          backoffMs(BACKOFF, duty.failures, this.#ports.random),
        );
    }
    this.#startDue();
  }
}
