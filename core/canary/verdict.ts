import { countAbove, countOf, quantileOf } from "./histogram.ts";
import type { CanaryPlan } from "./plan.ts";
import type { Verdict } from "./outcome.ts";
import { type LatencyCheck, rankTest } from "./rank.ts";
import { checkErrors } from "./error-check.ts";
import { type RateTest, sequentialTest } from "./sequential.ts";
import { type FailingCaller, failingCallers } from "./caller-check.ts";
import type { CanaryState } from "./state.ts";
import { addTallies, type CallerTally, sumOf, type Tally } from "./window.ts";
import { ofRequests, percent, slower, tooManyErrors } from "./wording.ts";

/** The result of checking a step, with the figures that it is based on. */
export interface StepCheck {
  readonly verdict: Verdict;
  /** The reason for the verdict, in human-readable form. */
  readonly reason: string;
  readonly canary: Samples;
  readonly stable: Samples;
  readonly errors: RateTest;
  readonly latency: LatencyCheck;
  /** The IDs of callers for which the new version fails, judged by the requests of each caller alone. */
  readonly failingCallers: readonly string[];
  /** The test of the 99th percentile, or undefined if the plan sets no `maxP99Ms`. */
  readonly p99: RateTest | undefined;
}

export interface Samples {
  readonly completed: number;
  readonly errors: number;
  readonly retries: number;
  readonly unanswered: number;
  readonly p50Ms: number | undefined;
  readonly p99Ms: number | undefined;
}

const CALLERS_SHOWN = 3;
/**
 * If stable gave at least this many answers in the window, only those latencies are compared. Otherwise its latencies
 * from earlier steps are added.
 */
const STABLE_ENOUGH = 20;
/**
 * The bounds for the share of answers that are slower than `maxP99Ms`. A share of 2 % breaks the limit; a share of
 * 0.5 % meets it.
 */
const P99_BOUNDS = { good: 0.005, goodAtMost: 0.005, bad: 0.02 };

/** The parts of the state that a check uses in addition to the counts of the window. */
type Known = Pick<CanaryState, "plan" | "reference" | "callerReferences"> & { readonly step?: number };

/**
 * Judges the requests of a window. The new version is compared with stable in the same window and in earlier steps
 * (`reference`). In the last step stable gets no requests any more, and the reference is all there is.
 */
export function checkStep(callers: readonly CallerTally[], state: Known): StepCheck {
  const { plan, reference, callerReferences, step = 0 } = state;
  const canary = sumOf(callers, "canary");
  const stable = sumOf(callers, "stable");
  const known = addTallies(stable, reference);
  const errors = checkErrors(canary, { current: stable, known }, plan);
  const latencies = countOf(stable.latencies) >= STABLE_ENOUGH ? stable.latencies : known.latencies;
  const ranked = rankTest(canary.latencies, latencies);
  // A baseline is trusted only while it runs beside the new version. Once it gets no requests, slower answers may just
  // as well come from a busier machine or database, so they hold the step instead of failing it.
  const isAlone = plan.errorMargin !== undefined && plan.steps[step] === 100;
  const latency: LatencyCheck = isAlone && ranked.verdict === "fail" ? { ...ranked, verdict: "inconclusive" } : ranked;
  const compared = isAlone ? callers.map((each) => ({ ...each, stable: { ...each.stable, latencies: [] } })) : callers;
  const p99 = plan.maxP99Ms === undefined ? undefined : percentileTest(canary, plan.maxP99Ms);
  const found = { errors, latency, p99 };
  const failing = failingCallers(compared, { all: known, references: callerReferences }, plan);
  const isForSome = failing.length > 0 && failing.length < callers.length;
  return {
    ...(isForSome ? { verdict: "fail", reason: callersText(failing) } : decide(canary, found, plan)),
    ...found,
    failingCallers: failing.map(({ id }) => id),
    canary: samplesOf(canary),
    stable: samplesOf(stable),
  };
}

function callersText(failing: readonly FailingCaller[]): string {
  const shown = failing.slice(0, CALLERS_SHOWN).map(({ id, reason }) => `for ${id}: ${reason}`);
  const others = failing.length - shown.length;
  return [...shown, ...(others > 0 ? [`and for ${others} other callers`] : [])].join("; ");
}

function percentileTest({ latencies }: Tally, limitMs: number): RateTest {
  return sequentialTest(countAbove(latencies, limitMs), countOf(latencies), P99_BOUNDS);
}

type Found = Pick<StepCheck, "errors" | "latency" | "p99">;

function decide(canary: Tally, found: Found, plan: CanaryPlan): Pick<StepCheck, "verdict" | "reason"> {
  if (canary.completed === 0) return { verdict: "inconclusive", reason: "no traffic" };
  const { errors, latency, p99 } = found;
  const failed = [
    errors.verdict === "fail" && tooManyErrors(canary, errors),
    latency.verdict === "fail" && slower(latency),
    p99?.verdict === "fail" && `the 99th percentile is above ${plan.maxP99Ms} ms`,
  ].filter((reason) => reason !== false);
  if (failed.length > 0) return { verdict: "fail", reason: failed.join("; ") };
  const open = [
    errors.verdict !== "pass" && `${ofRequests(canary)}: ${percent(errors.bad)} not excluded`,
    latency.verdict !== "pass" && `latency undecided after ${countOf(canary.latencies)} answers`,
    p99 !== undefined && p99.verdict !== "pass" && "the 99th percentile is undecided",
  ].filter((reason) => reason !== false);
  if (open.length > 0) return { verdict: "inconclusive", reason: open.join("; ") };
  return { verdict: "pass", reason: `${ofRequests(canary)}: ${percent(errors.bad)} is excluded` };
}

export function samplesOf({ latencies, ...counts }: Tally): Samples {
  return { ...counts, p50Ms: quantileOf(latencies, 0.5), p99Ms: quantileOf(latencies, 0.99) };
}
