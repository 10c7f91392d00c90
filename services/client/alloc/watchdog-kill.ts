import { hasFinishedWork } from "#core/model";
import { type AllocMachine, events, type Exit, type TaskInput } from "#core/runner";
import type { TaskInJob } from "./contract.ts";

const EXIT_KILLED = 137;
const MESSAGE = "stop_on_client_after has expired, so the task was probably killed by the node's watchdog";

/**
 * Returns what a task must be told before an exit that looks like the watchdog's doing. That has to be inferred, because
 * the watchdog cannot rely on a disk to record it. Like the orderly stop that it replaces, it does not fail finished work.
 */
export function watchdogInputs(of: TaskInJob, exit: Exit, machine: Pick<AllocMachine, "taskStates">): TaskInput[] {
  const isGuarded =
    typeof of.group.disconnect?.stopOnClientAfterNs === "number" && of.task.lifecycle?.hook !== "poststop";
  const isKill = exit.code === EXIT_KILLED || exit.unknownCause !== undefined;
  const hasOtherCause = exit.signal !== 0 || exit.oomKilled || exit.isReboot;
  if (!isGuarded || of.allocation.clientStatus !== "lost" || !isKill || hasOtherCause) return [];
  const note: TaskInput = { kind: "note", event: events.driverMessage(MESSAGE) };
  return hasFinishedWork(of, machine.taskStates()) ? [note, { kind: "kill", skipShutdownDelay: true }] : [note];
}
