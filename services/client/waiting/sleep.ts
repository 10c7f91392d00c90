import type { Timers } from "#core/base";

/** Resolves after the delay, or as soon as `signal` aborts. It never rejects. */
export function sleep(timers: Timers, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = timers.after(delayMs, end);
    if (signal?.aborted) end();
    else signal?.addEventListener("abort", end);
  });
}
