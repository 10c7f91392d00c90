import type { Pinned } from "#client/confined";
import { watchFolder } from "#client/log";
import { findInside } from "./open.ts";

/**
 * The interval at which the folder is checked if it cannot be watched, because the system has no watches left or the
 * file system does not support them.
 */
const BLIND_MS = 100;
/** A folder with more changes than this in one period is checked again at the end of the period. */
const EVENTS_MAX = 8;
const PERIOD_MS = 50;

/** Waits for changes in a folder, with a timeout that the caller chooses. */
export class FolderWatch implements Disposable {
  readonly #watcher: Disposable | undefined;
  /** Its path still leads to the same folder when the watch is renewed, even if a task has put a link there. */
  #folder: Pinned | undefined;
  #isBlind = false;
  #hasChanged = false;
  #wake: (() => void) | undefined;

  /** Watches `folder`, which is relative to the folder `root` of an allocation. */
  constructor(root: string, folder: string) {
    const found = findInside(root, folder, "open");
    this.#isBlind = !found.ok;
    if (!found.ok) return;
    this.#folder = found.value;
    try {
      this.#watcher = watchFolder(found.value.path, {
        eventsMax: EVENTS_MAX,
        periodMs: PERIOD_MS,
        changed: () => this.#changed(),
        failed: () => (this.#isBlind = true),
      });
    } catch {
      this.#isBlind = true;
    }
  }

  /**
   * Resolves at the next change, after `withinMs`, or when `signal` aborts. If there was a change since the last call,
   * it resolves at once.
   */
  async next(withinMs: number, signal: AbortSignal): Promise<void> {
    if (!this.#hasChanged && !signal.aborted)
      await this.#sleep(this.#isBlind ? Math.min(withinMs, BLIND_MS) : withinMs, signal);
    this.#hasChanged = false;
  }

  [Symbol.dispose](): void {
    this.#watcher?.[Symbol.dispose]();
    this.#folder?.[Symbol.dispose]();
    this.#folder = undefined;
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
}
