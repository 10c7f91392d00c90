import { ownMember } from "#core/base";
import { addCounts } from "./caller-check.ts";
import type { CanaryState } from "./state.ts";
import { addTallies, type CallerTally, emptyTally, sumOf, type Tally } from "./window.ts";

/**
 * Stable's counts from earlier steps are scaled down to this many requests, so that they do not outweigh current ones.
 * A plan with an error margin never mixes the two, and keeps all counts.
 */
const REFERENCE_REQUESTS_MAX = 5_000;

/** Adds stable's requests in a step that has passed to those of the earlier steps. */
export function referencesAfter(
  { plan, reference, callerReferences }: CanaryState,
  callers: readonly CallerTally[],
): Pick<CanaryState, "reference" | "callerReferences"> {
  const counted = callers.map(({ id, stable }) => [id, addCounts(stable, ownMember(callerReferences, id))] as const);
  const all = addTallies(sumOf(callers, "stable"), reference);
  return {
    reference: plan.errorMargin === undefined ? limited(all) : all,
    callerReferences: { ...callerReferences, ...Object.fromEntries(counted) },
  };
}

/** Scales a tally down. Its error rate and the distribution of its latencies stay the same. */
function limited(tally: Tally): Tally {
  const scale = Math.min(1, REFERENCE_REQUESTS_MAX / Math.max(1, tally.completed));
  if (tally.completed === 0) return emptyTally;
  return {
    completed: tally.completed * scale,
    errors: tally.errors * scale,
    retries: tally.retries * scale,
    unanswered: tally.unanswered * scale,
    latencies: tally.latencies.map(([lower, width, count]) => [lower, width, count * scale]),
  };
}
