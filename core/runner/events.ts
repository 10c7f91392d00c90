import type { TaskEvent, TaskEventType } from "#core/model";
import { TASK_EVENTS_MAX, TaskEvent as TaskEventNoun } from "#core/model";
import { empty } from "#core/schema";
import { formatDuration } from "#core/values";
import type { PauseState } from "./pause.ts";

/**
 * The result of a process. If `unknownCause` is set, its exit was not observed, and the code and the signal mean
 * nothing.
 */
export interface Exit {
  readonly code: number;
  readonly signal: number;
  readonly oomKilled: boolean;
  readonly unknownCause?: string | undefined;
  /** Whether the process ended because the machine was restarted, which is not a failure of the task. */
  readonly isReboot?: boolean | undefined;
  /** Whether somebody other than the agent told the process to stop, so that the code 0 does not mean finished work. */
  readonly isInterrupted?: boolean | undefined;
}

export function isSuccess(exit: Exit): boolean {
  return exit.code === 0 && exit.signal === 0 && exit.unknownCause === undefined && !exit.isInterrupted;
}

/** An event that has not been given its time yet. */
export type EventDraft = Partial<TaskEvent> & { readonly type: TaskEventType; readonly displayMessage: string };

function draft(type: TaskEventType, displayMessage: string, rest: Partial<TaskEvent> = {}): EventDraft {
  return { details: {}, ...rest, type, displayMessage };
}

export function stamped(event: EventDraft, nowMs: number): TaskEvent {
  return empty(TaskEventNoun, { ...event, timeMs: nowMs });
}

export function appendEvent(events: readonly TaskEvent[] | null, event: TaskEvent): readonly TaskEvent[] {
  return [...(events ?? []), event].slice(-TASK_EVENTS_MAX);
}

/**
 * The events of a task. Clients of the Nomad API know their types, display messages and details, so these must not
 * change.
 */
export const events = {
  received: () => draft("Received", "Task received by client"),
  setup: (message: string) => draft("Task Setup", message, { message, details: { message } }),
  setupFailure: (setupError: string) =>
    draft("Setup Failure", setupError, { setupError, details: { setup_error: setupError } }),
  failedValidation: (validationError: string) =>
    draft("Failed Validation", validationError, {
      validationError,
      failsTask: true,
      details: { validation_error: validationError, fails_task: "true" },
    }),
  driverFailure: (driverError: string) =>
    draft("Driver Failure", driverError, { driverError, details: { driver_error: driverError } }),
  driverMessage: (driverMessage: string) =>
    draft("Driver", driverMessage, { driverMessage, details: { driver_message: driverMessage } }),
  downloading: (message: string) => draft("Downloading Artifacts", message),
  downloadFailed: (downloadError: string) =>
    draft("Failed Artifact Download", downloadError, { downloadError, details: { download_error: downloadError } }),
  template: (message: string) => draft("Template", message),
  hookMessage: (message: string) => draft("Task hook message", message),
  hookFailed: (message: string) => draft("Task hook failed", message, { message, details: { message } }),
  killingFailed: (reason: string) => draft("Killing", reason, { failsTask: true, details: { fails_task: "true" } }),
  signaling: (taskSignal: string, taskSignalReason: string) =>
    draft("Signaling", `Task being sent signal ${taskSignal}: ${taskSignalReason}`, {
      taskSignal,
      taskSignalReason,
      details: { task_signal: taskSignal, task_signal_reason: taskSignalReason },
    }),
  started: () => draft("Started", "Task started by client"),
  terminated,
  pauseChanged,
  restarting: (reason: string, delayNs: number) =>
    draft("Restarting", `Task restarting in ${formatDuration(delayNs)}`, {
      restartReason: reason,
      // This field cannot hold more than about 104 days. The message and the details have the real delay.
      startDelay: Math.min(Math.max(0, delayNs), Number.MAX_SAFE_INTEGER),
      details: { restart_reason: reason, start_delay: String(delayNs) },
    }),
  notRestarting: (reason: string) =>
    draft("Not Restarting", reason, {
      restartReason: reason,
      failsTask: true,
      details: { restart_reason: reason, fails_task: "true" },
    }),
  restartSignaled: (reason: string) =>
    draft("Restart Signaled", reason, { restartReason: reason, details: { restart_reason: reason } }),
  killing: (killTimeoutNs: number) =>
    draft("Killing", `Sent interrupt. Waiting ${formatDuration(killTimeoutNs)} before force killing`, {
      killTimeoutNs,
      details: { kill_timeout: formatDuration(killTimeoutNs) },
    }),
  killed: () => draft("Killed", "Task successfully killed"),
  killFailed: (killError: string) => draft("Killed", killError, { killError, details: { kill_error: killError } }),
  siblingFailed: (sibling: string) =>
    draft("Sibling Task Failed", `Task's sibling "${sibling}" failed`, {
      failedSibling: sibling,
      details: { failed_sibling: sibling },
    }),
  leaderDead: () => draft("Leader Task Dead", "Leader Task in Group dead"),
  mainDead: () => draft("Main Tasks Dead", "Main tasks in the group died"),
  shutdownDelay: (delayNs: number) => {
    const message = `Waiting for shutdown_delay of ${formatDuration(delayNs)} before killing the task.`;
    return draft("Waiting for shutdown delay", message, { message, details: { message } });
  },
  unhealthy: (message: string) => draft("Alloc Unhealthy", message, { message, details: { message } }),
  failedRestoring: (message: string) => draft("Failed Restoring Task", message, { message, details: { message } }),
} as const;

function pauseChanged(state: PauseState): EventDraft {
  const type = state === "scheduled_pause" || state === "force_pause" ? "Pausing" : "Resuming";
  const isForced = state === "force_pause" || state === "force_run";
  return draft(
    type,
    isForced ? `${type} because a user has overridden the schedule` : `${type} according to the schedule`,
  );
}

function terminated(exit: Exit): EventDraft {
  if (exit.unknownCause !== undefined) return terminatedUnseen(exit.unknownCause);
  const signal = exit.signal === 0 ? "" : `, Signal: ${exit.signal}`;
  const cause = exit.oomKilled ? ', Exit Message: "OOM Killed"' : "";
  return draft("Terminated", `Exit Code: ${exit.code}${signal}${cause}`, {
    exitCode: exit.code,
    signal: exit.signal,
    details: { exit_code: String(exit.code), signal: String(exit.signal), oom_killed: String(exit.oomKilled) },
  });
}

function terminatedUnseen(cause: string): EventDraft {
  return draft("Terminated", `Exit Code: unknown, Exit Message: "${cause}"`, {
    exitCode: -1,
    message: cause,
    details: { exit_code: "-1", signal: "0", oom_killed: "false", exit_message: cause },
  });
}
