import { type Result, Semaphore, type Timers } from "#core/base";
import type { Job } from "#core/model";

/** The policies of one namespace are evaluated at most this often in total. Beyond that, their intervals grow. */
const EVALUATIONS_PER_SECOND_MAX = 1000;
/** A change stores and schedules the whole job again, so its namespace pauses this long for each group of that job. */
const GROUP_PAUSE_MS = 0.5;

/** Keeps the policies of one namespace from taking the leader and the log from all others. */
export class NamespacePace {
  #policies = 0;
  readonly #writes = new Semaphore(1);
  readonly #timers: Timers;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  addPolicy(): void {
    this.#policies++;
  }

  removePolicy(): void {
    this.#policies--;
  }

  intervalMs(wantedMs: number): number {
    return Math.max(wantedMs, Math.ceil((this.#policies * 1000) / EVALUATIONS_PER_SECOND_MAX));
  }

  /**
   * Runs the writes of the namespace one at a time, and lets its jobs take turns. `write` returns undefined if it has
   * become needless meanwhile.
   */
  async inTurn<T>(
    job: Job,
    changesJob: boolean,
    write: () => Promise<Result<T>> | undefined,
  ): Promise<Result<T> | undefined> {
    await new Promise<void>((begin) => this.#writes.acquire(begin, job.id));
    let pauseMs = 0;
    try {
      const written = await write();
      if (written?.ok && changesJob) pauseMs = Math.floor((job.taskGroups?.length ?? 0) * GROUP_PAUSE_MS);
      return written;
    } finally {
      if (pauseMs === 0) this.#writes.release();
      else this.#timers.after(pauseMs, () => this.#writes.release());
    }
  }
}
