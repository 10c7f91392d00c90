import type { TimerHandle } from "#core/base";
import type { HookResult, TaskContext, TaskHook } from "./contract.ts";

/** The time for which a poststop task of a stopped or failed allocation waits for a token, a secret or a template. */
const POSTSTOP_WAIT_MS = 300_000;

/**
 * Limits the wait of a hook that depends on values from elsewhere. No stop ends a poststop task, so a value that never
 * comes would keep the allocation alive, and its replacement waiting, for ever.
 */
export function limitedForPoststop<State>(hook: TaskHook<State>): TaskHook<State> {
  return {
    ...hook,
    run(context, memory) {
      const work = hook.run(context, memory);
      return context.task.lifecycle?.hook === "poststop" ? untilOverdue(work, hook.name, context) : work;
    },
  };
}

async function untilOverdue(
  work: HookResult | Promise<HookResult>,
  hookName: string,
  { environment, control }: TaskContext,
): Promise<HookResult> {
  let timer: TimerHandle | undefined;
  const overdue = new Promise<void>((resolve) => {
    const wait = (): void => {
      timer = environment.timers.after(POSTSTOP_WAIT_MS, () => (control.isAllocationEnding ? resolve() : wait()));
    };
    wait();
  });
  const result = await Promise.race([work, overdue]).finally(() => timer?.cancel());
  const waited = `the step "${hookName}" has waited for ${POSTSTOP_WAIT_MS / 60_000} minutes`;
  const message = `the poststop task is given up, because ${waited}; its earlier events say for what`;
  return result ?? { ok: false, failure: { message, recoverable: false } };
}
