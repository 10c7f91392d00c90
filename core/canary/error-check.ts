import { marginTest } from "./margin.ts";
import type { CanaryPlan } from "./plan.ts";
import { DECISION, errorBounds, type RateTest, sequentialTest } from "./sequential.ts";
import type { ErrorCount } from "./state.ts";

/** A baseline stands on its own if it gets at least this fraction of the requests that the new version gets. */
const BASELINE_SHARE_MIN = 0.1;

/**
 * Judges the errors of the new version. `current` are stable's requests in the same window, and `known` also includes
 * those of earlier steps. `extraEvidence` makes up for running several such tests.
 */
export function checkErrors(
  canary: ErrorCount,
  { current, known }: { readonly current: ErrorCount; readonly known: ErrorCount },
  { errorMargin, maxErrorRate }: CanaryPlan,
  extraEvidence = 0,
): RateTest {
  if (errorMargin === undefined)
    return sequentialTest(canary.errors, canary.completed, errorBounds(known, maxErrorRate), DECISION + extraEvidence);
  // Earlier steps are left out if possible, because an incident that hits both versions now did not hit them.
  const baseline = current.completed >= canary.completed * BASELINE_SHARE_MIN ? current : known;
  return marginTest(canary, baseline, errorMargin, extraEvidence);
}
