import { ownMember } from "#core/base";
import { checkErrors } from "./error-check.ts";
import type { CanaryPlan } from "./plan.ts";
import { RANK_DEVIATIONS, rankTest } from "./rank.ts";
import type { ErrorCount } from "./state.ts";
import type { CallerTally, Tally } from "./window.ts";
import { slower, tooManyErrors } from "./wording.ts";

/**
 * Once a caller has sent this many requests to the stable version, the error rate of those requests is its baseline.
 * Until then, the baseline is the rate of all callers.
 */
const OWN_REQUESTS_MIN = 100;

/** A caller for which the new version fails, and the reason in words. */
export interface FailingCaller {
  readonly id: string;
  readonly reason: string;
}

/**
 * Finds the callers for which the new version fails, even if it works for all others. A small caller that gets only
 * errors would not show in the sum of many callers, so each caller is compared with the answers that the stable version
 * gave to that same caller. The more callers there are, the more evidence each test needs; otherwise the number of
 * tests alone would make it more likely that a good version is rolled back.
 */
export function failingCallers(
  callers: readonly CallerTally[],
  known: { readonly all: Tally; readonly references: Readonly<Record<string, ErrorCount>> },
  plan: CanaryPlan,
): readonly FailingCaller[] {
  const extraEvidence = Math.log(Math.max(1, callers.length));
  const deviations = Math.sqrt(RANK_DEVIATIONS ** 2 + 2 * extraEvidence);
  return callers.flatMap(({ id, canary, stable }) => {
    const own = addCounts(stable, ownMember(known.references, id));
    const compared = { current: stable, known: own.completed >= OWN_REQUESTS_MIN ? own : known.all };
    const errors = checkErrors(canary, compared, plan, extraEvidence);
    if (errors.verdict === "fail") return [{ id, reason: tooManyErrors(canary, errors) }];
    const latency = rankTest(canary.latencies, stable.latencies);
    return latency.deviations < deviations ? [] : [{ id, reason: slower(latency) }];
  });
}

export function addCounts(left: ErrorCount, right: ErrorCount | undefined): ErrorCount {
  return { completed: left.completed + (right?.completed ?? 0), errors: left.errors + (right?.errors ?? 0) };
}
