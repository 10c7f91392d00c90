import { type Evaluation, newEvaluation, type UpdateStrategy } from "#core/model";
import type { Store } from "#core/store";
import type { FollowUpOrigin } from "./reschedule.ts";

/**
 * Returns the times at which the `stagger` delays of these allocations end, earliest first. Delays that are already
 * over are left out.
 */
export function staggerEnds(
  { allocations: { columns } }: Store,
  update: UpdateStrategy,
  slots: readonly number[],
  nowMs: number,
): number[] {
  const delayMs = staggerMs(update);
  const ends = slots.map((slot) => columns.createTimeMs.get(slot) + delayMs);
  // An end more than one delay from now means that the clock was set back. Ignore it, or it would stall the rollout.
  return ends.filter((endMs) => endMs > nowMs && endMs <= nowMs + delayMs).sort((one, other) => one - other);
}

/**
 * Returns the `stagger`, capped so that the next allocation has enough time to become healthy before the progress
 * deadline.
 */
function staggerMs({ staggerNs, progressDeadlineNs, healthyDeadlineNs }: UpdateStrategy): number {
  const spareNs = progressDeadlineNs === 0 ? Infinity : progressDeadlineNs - healthyDeadlineNs;
  return Math.floor(Math.min(staggerNs, spareNs) / 1e6);
}

/**
 * Plans the evaluation that continues the rollout of a job at `waitUntilMs`, which is infinite if no step waits.
 * Pending rollout evaluations with another due time are canceled, because they would keep a stopped job from reaching
 * the status `dead`.
 */
export function staggerFollowUps(
  store: Store,
  waitUntilMs: number,
  { evaluation, nowMs, newId }: FollowUpOrigin,
): Evaluation[] {
  const { id, type, namespace, jobId, jobModifyIndex } = evaluation;
  if (type !== "system" && type !== "service") return [];
  const hasOthers = (store.allocations.countsOf(namespace, jobId)?.openEvaluations ?? 0) > 1;
  const waiting = (hasOthers ? store.openEvaluationsOf(namespace, jobId) : []).filter(
    (each) => each.triggeredBy === "rolling-update" && each.status === "pending" && each.id !== id,
  );
  const statusDescription = "no step of a rollout waits for this evaluation any more";
  const canceled = waiting
    .filter((each) => each.waitUntilMs !== waitUntilMs)
    .map((each): Evaluation => ({ ...each, status: "canceled", statusDescription, modifyTimeMs: nowMs }));
  if (waitUntilMs === Infinity || canceled.length < waiting.length) return canceled;
  const known = { jobModifyIndex, waitUntilMs, previousEval: id };
  return [...canceled, newEvaluation({ ...evaluation, id: jobId }, "rolling-update", { id: newId(), nowMs }, known)];
}
