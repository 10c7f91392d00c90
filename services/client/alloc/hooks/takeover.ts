import { err, ok } from "#core/base";
import { events } from "#core/runner";
import { sleep } from "#client/waiting";
import type { TaskContext, TaskHook } from "./contract.ts";
import type { HookRunner } from "./hook-runner.ts";
import { outlastNodeTrouble } from "./node-trouble.ts";

/** The time after which the later hooks resume without an optional one. */
const OPTIONAL_WAIT_MS = 5_000;

interface Takeover {
  readonly hooks: HookRunner;
  readonly contextOf: () => TaskContext;
  /** Whether the run that was taken over still runs. If it has ended, the next start runs the remaining hooks. */
  readonly isRunning: () => boolean;
}

/** Continues the hooks of a task that an earlier agent started. The task keeps running even if one of them fails. */
export async function resumeHooks(needed: readonly TaskHook[], takeover: Takeover): Promise<void> {
  for (const [at, hook] of needed.entries()) {
    if (hook.runsAtTakeover) {
      const repeated = repeat(hook, takeover);
      const isBypassed = hook.isOptionalAtTakeover && !(await succeedsSoon(repeated, takeover.contextOf()));
      if (isBypassed && takeover.isRunning() && !takeover.contextOf().signal.aborted)
        await resumeHooks(needed.slice(at + 1), takeover);
      if (!(await repeated)) return;
    }
    takeover.hooks.resume(hook, takeover.contextOf());
  }
}

async function succeedsSoon(repeated: Promise<boolean>, { environment, signal }: TaskContext): Promise<boolean> {
  const settled = new AbortController();
  const waited = sleep(environment.timers, OPTIONAL_WAIT_MS, AbortSignal.any([signal, settled.signal]));
  return Promise.race([repeated, waited.then(() => false)]).finally(() => settled.abort());
}

/** Runs a hook again, and returns whether the later hooks may follow. */
async function repeat(hook: TaskHook, { hooks, contextOf, isRunning }: Takeover): Promise<boolean> {
  const context = contextOf();
  const repeated = await outlastNodeTrouble(context, "take over the task", async () => {
    const ran = await hooks.run([hook], context.task.name, contextOf);
    return ran.ok ? ok(undefined) : err("io", ran.failure.message);
  });
  if (!repeated || !isRunning()) return false;
  if (repeated.ok) return true;
  const { message } = repeated.failure;
  const affected = hook.isOptionalAtTakeover ? "Some templates" : "Templates and tokens";
  context.emit(events.hookMessage(`${affected} of the task may not be updated until it restarts: ${message}`));
  return false;
}
