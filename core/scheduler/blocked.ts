import { AllocMetric, type Evaluation, newEvaluation } from "#core/model";
import { empty } from "#core/schema";
import type { Decision } from "./schedule.ts";

/**
 * The maximum total length of the explanations in an evaluation. A job can have thousands of groups, and it would never
 * be scheduled if its evaluation did not fit into a log entry.
 */
const EXPLANATIONS_LENGTH_MAX = 128 * 1024;
/** The maximum number of node classes in an evaluation. A class that is left out only causes a needless retry. */
const CLASSES_MAX = 5000;

/**
 * Creates a blocked evaluation, which waits for room for the allocations that `evaluation` could not place. Returns
 * undefined if everything was placed.
 */
export function blockedEvaluation(
  evaluation: Evaluation,
  decision: Decision,
  made: { readonly id: string; readonly snapshotIndex: number; readonly nowMs: number },
): Evaluation | undefined {
  if (decision.failures.size === 0) return undefined;
  const { jobId: id, jobModifyIndex } = evaluation;
  return newEvaluation({ ...evaluation, id }, "queued-allocs", made, {
    jobModifyIndex,
    status: "blocked",
    statusDescription: "created to place remaining allocations",
    previousEval: evaluation.id,
    classEligibility: listedClasses(decision),
    escapedComputedClass: decision.escapesClass,
    quotaLimitReached: decision.quotaShortage?.quota ?? "",
    quotaNeeded: decision.quotaShortage?.needed ?? null,
    failedTgAllocs: explained(decision.failures),
    snapshotIndex: made.snapshotIndex,
  });
}

/** Prefers the ineligible classes, because a class that is not listed counts as eligible. */
function listedClasses({ classEligibility }: Decision): Record<string, boolean> {
  const classes = [...classEligibility].sort(([, one], [, other]) => Number(one) - Number(other));
  return Object.fromEntries(classes.slice(0, CLASSES_MAX));
}

/**
 * Explains why groups found no room. Once the explanations are too long, the remaining groups get only node counts.
 */
function explained(failures: Decision["failures"]): Record<string, AllocMetric> {
  let length = 0;
  const entries = [...failures].map(([group, metric]): [string, AllocMetric] => {
    if (length <= EXPLANATIONS_LENGTH_MAX) length += JSON.stringify(metric).length;
    const { nodesEvaluated, nodesFiltered, nodesExhausted, coalescedFailures } = metric;
    const counts = { nodesEvaluated, nodesFiltered, nodesExhausted, coalescedFailures };
    return [group, length <= EXPLANATIONS_LENGTH_MAX ? withTotals(metric) : empty(AllocMetric, counts)];
  });
  return Object.fromEntries(entries);
}

/** Adds up the missing resources of all allocations of the group that found no room. */
function withTotals(metric: AllocMetric): AllocMetric {
  if (metric.resourcesExhausted === null) return metric;
  const times = metric.coalescedFailures + 1;
  // A job may ask for so much that the product could not be encoded.
  const total = (amount: number): number => Math.min(Math.max(0, amount) * times, Number.MAX_SAFE_INTEGER);
  const totals = Object.entries(metric.resourcesExhausted).map(
    ([task, each]) =>
      [task, { ...each, cpu: total(each.cpu), cores: total(each.cores), memoryMb: total(each.memoryMb) }] as const,
  );
  return { ...metric, resourcesExhausted: Object.fromEntries(totals) };
}
