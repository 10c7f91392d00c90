import type { Result } from "#core/base";
import type { EventDraft } from "#core/runner";
import { outlastAbsence, waitingEvent } from "../driver-absence.ts";
import type { TaskContext } from "./contract.ts";

/**
 * Sends the signal that tells a task of a change, and waits for a driver that is away. Nothing else would tell the task
 * later. Returns undefined if the signal of the context aborts first.
 */
export function sendChangeSignal(
  context: TaskContext,
  runId: string,
  name: string,
  onWait = (event: EventDraft): void => context.emit(event),
): Promise<Result<void> | undefined> {
  const { environment, driver, signal } = context;
  const waits = (reason: string): void => onWait(waitingEvent(`send ${name}`, reason));
  return outlastAbsence({ timers: environment.timers, signal, waits }, () => driver.signal(runId, name));
}
