import { err, ok, type Result } from "#core/base";
import { RunningHours } from "#core/values";
import type { Task } from "./task.ts";

/** Reads the `schedule` block of a task, if it has one. */
export function runningHoursOf({ schedule }: Task, localTimeZone = () => "UTC"): Result<RunningHours | undefined> {
  if (schedule === null) return ok(undefined);
  if (schedule.cron === null) return err("invalid", "it needs a cron block with start and end");
  const { start, end, timezone } = schedule.cron;
  return RunningHours.parse(start, end, timezone === "" || timezone === "Local" ? localTimeZone() : timezone);
}
