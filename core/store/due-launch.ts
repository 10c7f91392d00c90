import { type Job, nextPeriodicLaunchMs } from "#core/model";
import type { Store } from "./store.ts";

/**
 * The clocks of two leaders may differ by this much. A stored time that is further in the future was written while a
 * clock was wrong, and is ignored.
 */
const AHEAD_MAX_MS = 5 * 60_000;

/**
 * Returns the time of the first launch of a periodic job that has not been handled, which may be overdue. After a clock
 * was set back, the schedule continues from now, and leaves out the launches whose jobs exist already.
 */
export function dueLaunchMs(store: Store, { namespace, id, periodic }: Job, nowMs: number): number | undefined {
  // A job without a stored time was registered before Drover stored these times. Its schedule starts from now.
  const { decidedUntilMs = 0, modifyIndex = 0 } = store.periodicLaunch(namespace, id) ?? {};
  const hasHappened = (launchMs: number): boolean => {
    const child = store.job(namespace, `${id}/periodic-${Math.floor(launchMs / 1000)}`);
    // A forced launch can have this id too, but it was then created before this time, or after the latest decision.
    return child !== undefined && child.submitTimeMs >= launchMs && child.createIndex <= modifyIndex;
  };
  const isUsable = decidedUntilMs > 0 && decidedUntilMs < nowMs + AHEAD_MAX_MS;
  let launchMs = nextPeriodicLaunchMs(periodic, isUsable ? decidedUntilMs : nowMs);
  while (launchMs !== undefined && hasHappened(launchMs)) launchMs = nextPeriodicLaunchMs(periodic, launchMs);
  return launchMs;
}
