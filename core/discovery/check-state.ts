import type { Check } from "./check.ts";

/** The answer of a service to a check. */
export interface CheckAnswer {
  readonly isPassing: boolean;
  /** True if the agent could not ask the service, so that the answer says nothing about its health. */
  readonly isInconclusive?: boolean;
  /** The HTTP status, or 0 if there was none. */
  readonly statusCode: number;
  readonly output: string;
}

/** The state of a check. Times come from a monotonic clock. */
export interface CheckState {
  readonly status: string;
  readonly statusCode: number;
  readonly output: string;
  readonly beganAtMs: number;
  /** The time at which the check began to pass, or undefined while it is not passing. */
  readonly passingSinceMs: number | undefined;
  /** Whether the check has passed at least once since the service was started. */
  readonly hasPassed: boolean;
  /** Whether the service ran under an earlier agent. A failure then shows at once, even in the first interval. */
  readonly isInherited: boolean;
  /** The number of failures in a row that count towards a restart. */
  readonly failures: number;
}

/** The time between two attempts while a service starts. */
const STARTING_INTERVAL_MS = 1_000;

/**
 * Returns the state before the first answer. `wasReady` is what an earlier agent last knew about the service, which
 * keeps that readiness until it has been checked.
 */
export function newCheckState({ initialStatus }: Check, nowMs: number, wasReady?: boolean): CheckState {
  const isInherited = wasReady !== undefined;
  const status = wasReady ? "success" : isInherited ? "pending" : initialStatus;
  const passingSinceMs = status === "success" ? nowMs : undefined;
  const output = "nomad: waiting to run";
  return {
    status,
    statusCode: 0,
    output,
    beganAtMs: nowMs,
    passingSinceMs,
    hasPassed: false,
    isInherited,
    failures: 0,
  };
}

/**
 * Whether the service may still be starting. Its check is then tried every second, and failures do not count. A rollout
 * therefore goes on as soon as the service answers, even if the interval of the check is long.
 */
function isStarting({ intervalMs }: Check, { hasPassed, beganAtMs }: CheckState, nowMs: number): boolean {
  return !hasPassed && nowMs - beganAtMs < intervalMs;
}

/** Returns the time until the next attempt. */
export function nextCheckMs(check: Check, state: CheckState, nowMs: number): number {
  return isStarting(check, state, nowMs) ? Math.min(STARTING_INTERVAL_MS, check.intervalMs) : check.intervalMs;
}

/**
 * Applies an answer. `upMs` is how long all tasks that the check may restart have been running. It is undefined if one
 * of them is not running, in which case a failure does not count towards a restart.
 */
export function afterAnswer(
  check: Check,
  state: CheckState,
  answer: CheckAnswer,
  nowMs: number,
  upMs: number | undefined,
): CheckState {
  const { statusCode, output, isPassing } = answer;
  const isEarlyFailure = !isPassing && isStarting(check, state, nowMs);
  if (answer.isInconclusive || (isEarlyFailure && !state.isInherited)) return { ...state, statusCode, output };
  const isCounted =
    !isPassing && !isEarlyFailure && check.restart !== undefined && upMs !== undefined && upMs >= check.restart.graceMs;
  return {
    ...state,
    status: isPassing ? "success" : "failure",
    statusCode,
    output,
    hasPassed: state.hasPassed || isPassing,
    passingSinceMs: isPassing ? (state.passingSinceMs ?? nowMs) : undefined,
    failures: isCounted ? state.failures + 1 : 0,
  };
}

/** Whether the check has failed so often that its tasks must be restarted. */
export function isRestartDue({ restart }: Check, { failures }: CheckState): boolean {
  return restart !== undefined && failures >= restart.limit;
}
