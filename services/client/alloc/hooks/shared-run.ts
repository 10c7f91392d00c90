import type { EventDraft } from "#core/runner";
import type { AllocContext, HookResult } from "./contract.ts";
import { ABORTED } from "./hook-runner.ts";

export type Waiter = Pick<AllocContext, "signal" | "emit">;

interface Pass {
  readonly abort: AbortController;
  readonly waiters: Waiter[];
  readonly result: Promise<HookResult>;
}

/** Runs the hooks of an allocation once for all tasks that wait for them, and aborts when none of them waits any longer. */
export class SharedRun {
  readonly #run: (all: Waiter) => Promise<HookResult>;
  #pass: Pass | undefined;

  constructor(run: (all: Waiter) => Promise<HookResult>) {
    this.#run = run;
  }

  async join(waiter: Waiter): Promise<HookResult> {
    while (this.#pass?.abort.signal.aborted) await this.#pass.result;
    if (waiter.signal.aborted) return ABORTED;
    const { abort, waiters, result } = (this.#pass ??= this.#begin());
    waiters.push(waiter);
    return new Promise((resolve) => {
      // The last task to be stopped aborts the hooks and waits for them to finish, so that they are never undone while
      // they still run. The other tasks return at once.
      const leave = (): void => (waiters.every(({ signal }) => signal.aborted) ? abort.abort() : resolve(ABORTED));
      waiter.signal.addEventListener("abort", leave);
      void result.then(resolve).finally(() => waiter.signal.removeEventListener("abort", leave));
    });
  }

  #begin(): Pass {
    const abort = new AbortController();
    const waiters: Waiter[] = [];
    const emit = (event: EventDraft): void => waiters.forEach((waiter) => waiter.emit(event));
    // The run is deferred by a microtask, so that all tasks that start together can join before the first hook runs.
    const running = Promise.resolve().then(() => this.#run({ signal: abort.signal, emit }));
    return { abort, waiters, result: running.finally(() => (this.#pass = undefined)) };
  }
}
