/**
 * Wald's sequential probability ratio test (https://en.wikipedia.org/wiki/Sequential_probability_ratio_test), applied
 * to an error rate. After any number of requests it says whether the observed errors fit a good rate or a bad one, and
 * its error probabilities hold however often it is asked. A pass means that the bad rate is excluded. With a good rate
 * of 0.1 % and a bad rate of 1 %, this takes 662 requests without a single error.
 */

/**
 * The probability of either mistake, α and β in the literature: a good version fails, or a bad version passes, in at
 * most one of 400 steps.
 */
export const ERROR_RISK = 0.0025;
/**
 * The error rate that counts as bad if the plan gives no limit. If stable's own error rate is more than half of this,
 * twice stable's rate applies instead.
 */
const BAD_RATE = 0.01;
/** A new version that fails this many times as often as stable is bad. */
const BAD_RATIO = 2;
/**
 * The good rate is at least this fraction of the bad rate. With a good rate near zero, a single error would be enough
 * to fail a version.
 */
const GOOD_SHARE = 0.1;
/**
 * This many imaginary requests at the good rate are added to stable's counts, so that a small sample of stable has
 * little weight.
 */
const PRIOR_REQUESTS = 100;

export interface RateBounds {
  readonly good: number;
  readonly bad: number;
  /**
   * The value that `good` would have if stable's real error rate were one standard error above the observed one. A
   * version fails only if its errors are also too many for this rate.
   */
  readonly goodAtMost: number;
}

export interface RateTest extends RateBounds {
  readonly verdict: "pass" | "fail" | "inconclusive";
  /**
   * The logarithm of the likelihood ratio: how much better the bad rate explains the counts than the good rate does.
   */
  readonly logRatio: number;
}

/** The test decides when `logRatio` exceeds this value (the version fails) or falls below its negative (it passes). */
export const DECISION = Math.log((1 - ERROR_RISK) / ERROR_RISK);

/**
 * Derives the good and the bad error rate from stable's counts. Without an absolute limit, a version is bad if it fails
 * twice as often as stable and for at least 1 % of its requests.
 */
export function errorBounds(
  stable: { readonly completed: number; readonly errors: number },
  limit: number | undefined,
): RateBounds {
  const floor = limit ?? BAD_RATE;
  const rate = (stable.errors + PRIOR_REQUESTS * floor * GOOD_SHARE) / (stable.completed + PRIOR_REQUESTS);
  const bad = limit ?? Math.max(BAD_RATE, BAD_RATIO * rate);
  const standardError = Math.sqrt((rate * (1 - rate)) / (stable.completed + PRIOR_REQUESTS));
  const within = (good: number): number => Math.min(Math.max(good, bad * GOOD_SHARE), bad / BAD_RATIO);
  return { bad, good: within(rate), goodAtMost: within(rate + standardError) };
}

/**
 * Judges the counts of the new version. `decision` is the value that `logRatio` must reach for the version to fail. If
 * you run several tests of the same kind, raise it, because each test adds a chance of failing a good version.
 */
export function sequentialTest(
  errors: number,
  completed: number,
  bounds: RateBounds,
  decision: number = DECISION,
): RateTest {
  const { good, bad, goodAtMost } = bounds;
  const logRatio = logRatioOf(errors, completed, good, bad);
  if (logRatio <= -DECISION) return { verdict: "pass", logRatio, ...bounds };
  const isBad = logRatio >= decision && logRatioOf(errors, completed, goodAtMost, bad) >= decision;
  return { verdict: isBad ? "fail" : "inconclusive", logRatio, ...bounds };
}

function logRatioOf(errors: number, completed: number, good: number, bad: number): number {
  return errors * Math.log(bad / good) + (completed - errors) * Math.log((1 - bad) / (1 - good));
}

/**
 * Returns the average number of requests that the test needs if the real error rate is `rate`, by Wald's approximation.
 */
export function expectedSamples(rate: number, { good, bad }: RateBounds): number {
  const drift = rate * Math.log(bad / good) + (1 - rate) * Math.log((1 - bad) / (1 - good));
  return Math.ceil(((1 - 2 * ERROR_RISK) * DECISION) / Math.abs(drift));
}
