import type { RunningHours } from "#core/values";

/** The values of `TaskState.paused`. The empty string means that no schedule keeps the task from running. */
export type PauseState = "" | "scheduled_pause" | "force_pause" | "force_run";

/** The states that users can ask for, by their names in the API. */
export const pauseOverrides: ReadonlyMap<string, PauseState> = new Map([
  ["pause", "force_pause"],
  ["run", "force_run"],
  ["scheduled", ""],
]);

/** Returns the state that a task should have now. An override lasts until it is cleared or the schedule is removed. */
export function pauseStateAt(hours: RunningHours | undefined, current: string, nowMs: number): PauseState {
  if (!hours) return "";
  if (current === "force_pause" || current === "force_run") return current;
  return hours.includes(nowMs) ? "" : "scheduled_pause";
}
