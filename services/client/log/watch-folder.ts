import { type FSWatcher, watch } from "node:fs";

interface ThrottledWatchOptions {
  /** After this many events, the watch rests until the end of the period. */
  readonly eventsMax: number;
  readonly periodMs: number;
  /** Gets the name of the file that has changed, or null if any file may have changed. */
  readonly changed: (name: string | null) => void;
  /** Called if the folder cannot be watched any longer. */
  readonly failed: (error: unknown) => void;
}

/**
 * Watches a folder whose files a task can touch. Node.js reads events from the kernel until none are left, so with a
 * plain `fs.watch`, a task that writes fast enough stops the event loop. Only closing the watch ends such a flood.
 */
export function watchFolder(
  folder: string,
  { eventsMax, periodMs, changed, failed }: ThrottledWatchOptions,
): Disposable {
  let watcher: FSWatcher | undefined;
  let period: NodeJS.Timeout | undefined;
  let events = 0;
  const close = (): void => {
    clearTimeout(period);
    watcher?.close();
  };
  const fail = (error: unknown): void => {
    close();
    failed(error);
  };
  const seen = (_: string, name: string | null): void => {
    // Unlike a reading of the clock, a timer proves that the event loop has turned.
    if (events === 0) period = setTimeout(endPeriod, periodMs);
    if (++events === eventsMax) watcher?.close();
    changed(name);
  };
  const open = (): void => {
    try {
      watcher = watch(folder, seen).on("error", fail);
    } catch (error) {
      fail(error);
    }
  };
  const endPeriod = (): void => {
    const hasRested = events >= eventsMax;
    events = 0;
    if (!hasRested) return;
    open();
    changed(null);
  };
  open();
  return { [Symbol.dispose]: close };
}
