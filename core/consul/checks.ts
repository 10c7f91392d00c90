import type { WatchedCheck } from "./workload-services.ts";
import type { ListedCheck } from "./registration.ts";

/** The meaning of a check's status for rollouts and restarts. Times come from a monotonic clock. */
export interface CheckVerdict {
  /** The time at which the check began to count as healthy for a rollout. */
  readonly passingSinceMs: number | undefined;
  /** The time at which the check's failures began to count towards a restart. */
  readonly failingSinceMs: number | undefined;
  readonly isRestartDue: boolean;
}

interface Observation {
  /** Undefined while Consul is unavailable or lacks the check. The check then neither passes nor restarts tasks. */
  readonly result: ListedCheck | undefined;
  /** The status of the agent's latest attempt to run a script check, if that attempt had a result. */
  readonly ownStatus?: string | undefined;
  readonly nowMs: number;
  /** The time for which the tasks have been running. Undefined if any of them is not running. */
  readonly upMs: number | undefined;
}

/**
 * Updates the verdict on a check with its latest result. Consul does not report individual runs of a check, so the
 * `limit` of `check_restart` is converted from a number of failures into a duration.
 */
export function judgeCheck(
  check: WatchedCheck,
  before: CheckVerdict | undefined,
  { result, ownStatus, nowMs, upMs }: Observation,
): CheckVerdict {
  const { restart, onUpdate, intervalMs } = check;
  const status = result?.Status;
  const isPassing = status === "passing" || (status === "warning" && onUpdate === "ignore_warnings");
  const passingSinceMs = isPassing ? (before?.passingSinceMs ?? nowMs) : undefined;
  // Consul also fails a script check that the agent has not renewed, and keeps a failure that the agent cannot recheck.
  const statuses = check.script ? [status, ownStatus] : [status];
  const isFailing = statuses.every((each) => each === "critical" || (each === "warning" && check.restartsOnWarning));
  // After a restart of Consul, a check is critical and has no output until it has run. That must not count as a
  // failure.
  if (!restart || !result?.Output || !isFailing || upMs === undefined || upMs < restart.graceMs)
    return { passingSinceMs, failingSinceMs: undefined, isRestartDue: false };
  const sinceMs = before?.failingSinceMs ?? nowMs;
  const isRestartDue = nowMs - sinceMs >= intervalMs * (restart.limit - 1);
  return { passingSinceMs, failingSinceMs: isRestartDue ? undefined : sinceMs, isRestartDue };
}

export function scriptStatus(exitCode: number): "passing" | "warning" | "critical" {
  if (exitCode === 0) return "passing";
  return exitCode === 1 ? "warning" : "critical";
}
