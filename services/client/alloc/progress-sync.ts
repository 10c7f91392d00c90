import { dirname } from "node:path";
import { type Logger, storageHint, type Timers } from "#core/base";
import { syncInBackground } from "#client/state";

/** The longest time for which a report waits for the disk. */
const WAIT_MAX_MS = 5_000;
/** Node has four threads for all file operations, and a disk that hangs must not occupy all of them. */
const FILES_AT_ONCE = 2;

/** Makes the state files of allocations survive a power failure, without blocking the event loop. */
export class ProgressSync {
  readonly #directory: string;
  readonly #timers: Timers;
  readonly #logger: Logger;
  /** The files that have not changed since their sync was requested, each with the wait for that sync. */
  readonly #requested = new Map<string, Promise<void>>();
  #latest: Promise<unknown> = Promise.resolve();
  #isFailing = false;

  constructor(directory: string, { timers, logger }: { readonly timers: Timers; readonly logger: Logger }) {
    this.#directory = directory;
    this.#timers = timers;
    this.#logger = logger;
  }

  /** Call this when a file has been written or removed. */
  changed(path: string): void {
    this.#requested.delete(path);
  }

  /** Syncs the files and their folders. If that fails or takes too long, it logs the reason and resolves anyway. */
  async sync(paths: readonly string[]): Promise<void> {
    const due = [...new Set(paths)].filter((path) => !this.#requested.has(path));
    if (due.length > 0) {
      const waited = this.#syncInTime(due);
      for (const path of due) this.#requested.set(path, waited);
    }
    await Promise.all(paths.flatMap((path) => this.#requested.get(path) ?? []));
  }

  async #syncInTime(due: readonly string[]): Promise<void> {
    const synced = this.#latest.then(() => this.#syncNow(due));
    this.#latest = synced;
    const problem = await new Promise<string | undefined>((resolve) => {
      const timer = this.#timers.after(WAIT_MAX_MS, () => resolve(`the disk needs more than ${WAIT_MAX_MS / 1000} s`));
      void synced.finally(() => timer.cancel()).then(resolve);
    });
    if (problem !== undefined && !this.#isFailing)
      this.#logger.log("warn", `the end of allocations is reported without being synced: ${problem}`, {
        hint: `${storageHint(problem, `check the disk of ${this.#directory}`)}; after a power failure, finished tasks may start again`,
      });
    this.#isFailing = problem !== undefined;
  }

  /** Returns the first problem, if there is one. A file that fails does not keep the others from being synced. */
  async #syncNow(paths: readonly string[]): Promise<string | undefined> {
    const problems: (Error | undefined)[] = [];
    for (let at = 0; at < paths.length; at += FILES_AT_ONCE)
      problems.push(...(await Promise.all(paths.slice(at, at + FILES_AT_ONCE).map(syncInBackground))));
    for (const folder of new Set(paths.map(dirname))) problems.push(await syncInBackground(folder));
    return problems.find((problem) => problem !== undefined)?.message;
  }
}
