import type { CanaryPlan } from "./plan.ts";
import { errorBounds, expectedSamples } from "./sequential.ts";
import type { Tally } from "./window.ts";

/**
 * The time and the number of requests that a step will need at a given request rate, assuming that the new version
 * performs as well as the stable one.
 */
export interface Forecast {
  readonly percent: number;
  readonly canaryPerSecond: number;
  /**
   * The average number of requests to the new version until the step passes. `requestsToFail` is the average number
   * until the step fails, if the version's error rate is exactly the rate that counts as bad (see `errorBounds`).
   */
  readonly requestsToPass: number;
  readonly requestsToFail: number;
  /** The warm-up plus as many whole intervals as the requests need. It is undefined without traffic. */
  readonly durationMs: number | undefined;
  /** Whether at least four of five such steps end before `maxHoldMs`. */
  readonly fitsHold: boolean;
}

/** Four of five steps need at most this many times the average number of requests (simulated; see docs/canary.md). */
const SLOW_RATIO = 1.4;

export function forecastSteps(plan: CanaryPlan, stable: Tally, requestsPerSecond: number): Forecast[] {
  const bounds = errorBounds(stable, plan.maxErrorRate);
  const requestsToPass = expectedSamples(bounds.good, bounds);
  const requestsToFail = expectedSamples(bounds.bad, bounds);
  return plan.steps.map((percent) => {
    const canaryPerSecond = (requestsPerSecond * percent) / 100;
    const seconds = requestsToPass / canaryPerSecond;
    const checks = Math.ceil((seconds * 1000) / plan.intervalMs);
    return {
      percent,
      canaryPerSecond,
      requestsToPass,
      requestsToFail,
      durationMs: canaryPerSecond > 0 ? plan.warmUpMs + checks * plan.intervalMs : undefined,
      fitsHold: canaryPerSecond > 0 && seconds * SLOW_RATIO * 1000 <= plan.maxHoldMs,
    };
  });
}
