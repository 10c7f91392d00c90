import { type FSWatcher, watch } from "node:fs";

/**
 * The interval at which the folder is checked if it cannot be watched, because the system has no watches left or the
 * file system does not support them.
 */
const BLIND_MS = 100;

/** Waits for changes in a folder, with a timeout that the caller chooses. */
export class FolderWatch implements Disposable {
  #watcher: FSWatcher | undefined;
  #hasChanged = false;
  #wake: (() => void) | undefined;

  constructor(folder: string) {
    try {
      this.#watcher = watch(folder, () => this.#changed());
      this.#watcher.on("error", () => this.#stopWatching());
    } catch {
      this.#stopWatching();
    }
  }

  /**
   * Resolves at the next change, after `withinMs`, or when `signal` aborts. If there was a change since the last call,
   * it resolves at once.
   */
  async next(withinMs: number, signal: AbortSignal): Promise<void> {
    if (!this.#hasChanged && !signal.aborted)
      await this.#sleep(this.#watcher ? withinMs : Math.min(withinMs, BLIND_MS), signal);
    this.#hasChanged = false;
  }

  [Symbol.dispose](): void {
    this.#watcher?.close();
    this.#changed();
  }

  #sleep(delayMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        signal.removeEventListener("abort", wake);
        this.#wake = undefined;
        resolve();
      };
      const timer = setTimeout(wake, delayMs);
      signal.addEventListener("abort", wake, { once: true });
      this.#wake = wake;
    });
  }

  #changed(): void {
    this.#hasChanged = true;
    this.#wake?.();
  }

  #stopWatching(): void {
    this.#watcher?.close();
    this.#watcher = undefined;
  }
}
