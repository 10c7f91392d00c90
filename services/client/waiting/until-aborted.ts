/** Resolves when `signal` aborts, or earlier if `work` is given and ends. The work itself continues. */
export function untilAborted(signal: AbortSignal, work?: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      signal.removeEventListener("abort", end);
      resolve();
    };
    void work?.finally(end);
    if (signal.aborted) end();
    else signal.addEventListener("abort", end);
  });
}
