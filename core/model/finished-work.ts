import type { TaskGroup } from "./group.ts";
import { isBatchJob } from "./job-types.ts";
import type { Job } from "./job.ts";
import type { TaskState } from "./task-state.ts";

/** The description of an allocation that was stopped at its time limit. Its status is `complete`, as in Nomad. */
export const MAX_RUN_EXCEEDED = "allocation exceeded max_run_duration";

/** The events that show whether a run ended by itself, and whether another run was meant to follow. */
const RUN_EVENTS = new Set(["Started", "Restart Signaled", "Killing", "Terminated", "Killed", "Restarting"]);

/**
 * Whether a batch allocation has done its work: its leader or all of its main tasks have succeeded, and no task has
 * failed. Its other tasks, such as sidecars and poststop tasks, may still run.
 */
export function hasFinishedWork(
  { job, group }: { readonly job: Job; readonly group: TaskGroup },
  taskStates: Readonly<Record<string, TaskState | null>> | null,
): boolean {
  if (!isBatchJob(job)) return false;
  const states = new Map(Object.entries(taskStates ?? {}));
  if ([...states.values()].some((state) => state?.failed)) return false;
  const tasks = group.tasks ?? [];
  const succeeded = tasks.filter(({ name }) => hasTaskSucceeded(states.get(name)));
  if (succeeded.some(({ leader }) => leader)) return true;
  return succeeded.length > 0 && tasks.every((task) => task.lifecycle !== null || succeeded.includes(task));
}

/** A task that exits with 0 after it was told to end has not succeeded, because its work was interrupted. */
export function hasTaskSucceeded(state: TaskState | null | undefined): boolean {
  if (state?.state !== "dead") return false;
  const [last, before] = (state.events ?? []).filter(({ type }) => RUN_EVENTS.has(type)).reverse();
  if (last?.type !== "Terminated" || last.exitCode !== 0 || last.signal !== 0) return false;
  return before === undefined || before.type === "Started";
}
