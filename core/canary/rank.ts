import { countOf, type Histogram, quantileOf } from "./histogram.ts";

/**
 * Tests whether the new version is slower than stable. The rank test of Mann and Whitney
 * (https://en.wikipedia.org/wiki/Mann%E2%80%93Whitney_U_test) compares every answer of the new version with every
 * answer of stable and counts how often the new version was slower. With enough requests, any difference becomes
 * significant. Therefore stable's latencies are first increased by a tolerance, so that only a difference that matters
 * to callers is found.
 */

/**
 * The new version may take 1.4 times as long as stable. That is the geometric mean of 1 (as fast as stable) and 2
 * (twice as slow).
 */
const TOLERATED_RATIO = 1.4;
/**
 * A fixed tolerance that is added on top of `TOLERATED_RATIO`. It is needed because bins are one millisecond wide, and
 * on a busy machine latencies vary by a millisecond or two.
 */
const TOLERATED_MS = 2;
/**
 * A verdict needs this many standard deviations. If the new version is exactly at the tolerance, a check then fails by
 * chance once in 2,000 times, and passes just as rarely. Over five checks, each of these chances is at most 1 in 400.
 */
export const RANK_DEVIATIONS = 3.3;
/** The normal approximation needs at least this many answers from each version. */
const SAMPLES_MIN = 20;

export interface LatencyCheck {
  readonly verdict: "pass" | "fail" | "inconclusive";
  /** The median latencies of both versions, in milliseconds. They are undefined without answers. */
  readonly canaryMedianMs: number | undefined;
  readonly stableMedianMs: number | undefined;
  /**
   * The share of pairs in which the new version was slower than stable plus the tolerance. At 0.5 the new version is
   * exactly at the tolerance.
   */
  readonly slowerShare: number;
  /** The number of standard deviations by which `slowerShare` exceeds 0.5. It is negative if the share is lower. */
  readonly deviations: number;
}

export function rankTest(canary: Histogram, stable: Histogram): LatencyCheck {
  const [count, others] = [countOf(canary), countOf(stable)];
  const medians = { canaryMedianMs: quantileOf(canary, 0.5), stableMedianMs: quantileOf(stable, 0.5) };
  if (count < SAMPLES_MIN || others < SAMPLES_MIN)
    return { verdict: "inconclusive", ...medians, slowerShare: 0.5, deviations: 0 };
  const slowerShare = slowerPairs(canary, stable) / (count * others);
  const deviations = (slowerShare - 0.5) / Math.sqrt((count + others + 1) / (12 * count * others));
  const verdict = deviations >= RANK_DEVIATIONS ? "fail" : deviations <= -RANK_DEVIATIONS ? "pass" : "inconclusive";
  return { verdict, ...medians, slowerShare, deviations };
}

/**
 * Counts the pairs in which the new version is slower than stable plus the tolerance; equal pairs count half. Both
 * histograms are sorted, so one pass over each is enough.
 */
function slowerPairs(canary: Histogram, stable: Histogram): number {
  let at = 0;
  let below = 0;
  let pairs = 0;
  for (const [lower, width, count] of canary) {
    const value = lower + width / 2;
    let bin = stable[at];
    while (bin && tolerated(bin[0], bin[1]) < value) {
      below += bin[2];
      bin = stable[++at];
    }
    const equal = bin && tolerated(bin[0], bin[1]) === value ? bin[2] : 0;
    pairs += count * (below + equal / 2);
  }
  return pairs;
}

function tolerated(lower: number, width: number): number {
  return (lower + width / 2) * TOLERATED_RATIO + TOLERATED_MS;
}
