import { backoffMs, err, failureOf, meansNodeTrouble, type Result } from "#core/base";
import { events } from "#core/runner";
import { sleep } from "#client/waiting";
import type { TaskContext } from "./contract.ts";

const BACKOFF = { firstMs: 1000, longestMs: 30_000 };
/** A fault that lasts this long is reported, because other work for the task waits behind the attempts. */
const RETRIES_MAX = 20;

/**
 * Repeats work for a running task while it fails through a fault of the node, which stopping the task would not cure.
 * Returns undefined if the run ends first.
 */
export async function outlastNodeTrouble<T>(
  context: TaskContext,
  what: string,
  attempt: () => Promise<Result<T>>,
): Promise<Result<T> | undefined> {
  const { environment, control, signal } = context;
  const firstRun = control.running();
  for (let failures = 0; ; failures++) {
    const result = await attempt().catch((thrown: unknown) => err("io", failureOf(thrown).message));
    if (result.ok || failures === RETRIES_MAX || !meansNodeTrouble(result.failure.message)) return result;
    if (failures === 0)
      context.emit(events.hookMessage(`The node will try again to ${what}: ${result.failure.message}`));
    await sleep(environment.timers, backoffMs(BACKOFF, failures, environment.random), signal);
    const runId = signal.aborted ? undefined : await control.running();
    if (runId === undefined || runId !== (await firstRun)) return undefined;
  }
}
