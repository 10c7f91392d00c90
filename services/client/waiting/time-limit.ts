import type { TimerHandle, Timers } from "#core/base";

const STEPS_MAX = 20;
const STEP_MIN_MS = 50;

/**
 * Like `timers.after`, for a limit on the work of another process. The time is counted in steps, so that a stall of the
 * agent uses up only one of them. A plain timer would fire before the agent has read a result that arrived in time.
 */
export function timeLimit(timers: Timers, limitMs: number, expire: () => void): TimerHandle {
  const stepMs = Math.max(STEP_MIN_MS, Math.ceil(limitMs / STEPS_MAX));
  const wait = (leftMs: number): TimerHandle =>
    leftMs > stepMs ? timers.after(stepMs, () => (timer = wait(leftMs - stepMs))) : timers.after(leftMs, expire);
  let timer = wait(limitMs);
  return { cancel: () => timer.cancel() };
}
