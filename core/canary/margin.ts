/**
 * Tests whether the new version fails more often than a baseline, when neither error rate is known. It is a sequential
 * test like that in `sequential.ts`, with the generalized likelihood ratio
 * (https://en.wikipedia.org/wiki/Likelihood-ratio_test): each hypothesis is given the two rates that suit it best.
 */
import { DECISION, type RateTest } from "./sequential.ts";
import type { ErrorCount } from "./state.ts";

/**
 * A failure needs this much more evidence than a pass. Fitting the rates makes a wrong verdict more likely, and a good
 * version runs that risk in every step, while a bad one would have to be lucky in all of them.
 */
const FAILURE_EVIDENCE = 2;
/** If the baseline fails more often than this, being no worse says nothing about the new version. */
const BASELINE_RATE_MAX = 0.5;
const BISECTIONS = 40;

/** A version is good if it fails no more often than the baseline, and bad if its rate is at least `margin` higher. */
export function marginTest(canary: ErrorCount, baseline: ErrorCount, margin: number, extraEvidence: number): RateTest {
  const fit = (canaryRate: number, baselineRate: number): number =>
    logLikelihood(canary, canaryRate) + logLikelihood(baseline, baselineRate);
  const [own, usual] = [rateOf(canary), rateOf(baseline)];
  const common = rateOf({ errors: canary.errors + baseline.errors, completed: canary.completed + baseline.completed });
  const lower = likeliestRate(canary, baseline, margin);
  const asGood = own <= usual ? fit(own, usual) : fit(common, common);
  const asBad = own >= usual + margin ? fit(own, usual) : fit(lower + margin, lower);
  const logRatio = asBad - asGood;
  const isGood = logRatio <= -DECISION && usual <= BASELINE_RATE_MAX;
  const isBad = logRatio >= DECISION + FAILURE_EVIDENCE + extraEvidence;
  const verdict = isGood ? "pass" : isBad ? "fail" : "inconclusive";
  return { verdict, logRatio, good: usual, goodAtMost: usual, bad: usual + margin };
}

function rateOf({ errors, completed }: ErrorCount): number {
  return completed === 0 ? 0 : errors / completed;
}

function logLikelihood({ errors, completed }: ErrorCount, rate: number): number {
  const successes = completed - errors;
  return (errors > 0 ? errors * Math.log(rate) : 0) + (successes > 0 ? successes * Math.log(1 - rate) : 0);
}

/** Finds the baseline's rate that explains the counts best if the new version's rate is exactly `margin` higher. */
function likeliestRate(canary: ErrorCount, baseline: ErrorCount, margin: number): number {
  const slope = ({ errors, completed }: ErrorCount, rate: number): number =>
    errors / rate - (completed - errors) / (1 - rate);
  let [low, high] = [0, 1 - margin];
  for (let round = 0; round < BISECTIONS; round++) {
    const middle = (low + high) / 2;
    if (slope(canary, middle + margin) + slope(baseline, middle) > 0) low = middle;
    else high = middle;
  }
  return (low + high) / 2;
}
