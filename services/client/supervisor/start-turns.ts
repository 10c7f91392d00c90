import { setImmediate as nextIteration } from "node:timers/promises";
import { Semaphore } from "#core/base";

/** The limit on concurrent starts. With hundreds at once, even the first answer would take many seconds. */
const STARTS_MAX = 16;
/** A start that takes longer makes room for the next one, because a job can make its own starts hang for a minute. */
const TURN_MS_MAX = 2_000;

/** Limits the number of tasks that start at the same time. */
export class StartTurns {
  readonly #slots = new Semaphore(STARTS_MAX);
  #latestTurn: Promise<unknown> = Promise.resolve();

  async run<T>(start: () => Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => this.#slots.acquire(resolve));
    // Starting a process blocks the event loop. Each start therefore gets its own turn, so that output is read and
    // answers are sent in between.
    this.#latestTurn = this.#latestTurn.then(() => nextIteration());
    await this.#latestTurn;
    const started = Promise.resolve().then(start);
    void this.#passOnAfter(started);
    return started;
  }

  async #passOnAfter(started: Promise<unknown>): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const overdue = new Promise((resolve) => (timer = setTimeout(resolve, TURN_MS_MAX)));
    await Promise.race([started.catch(() => undefined), overdue]);
    clearTimeout(timer);
    this.#slots.release();
  }
}
