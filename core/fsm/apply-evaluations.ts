import type { Evaluation } from "#core/model";
import type { Applying } from "./outcome.ts";
import { withQueued } from "./summary.ts";

/** Writes an evaluation with the index of the current log entry. The index at which it was created does not change. */
export function putEvaluation(
  { store, index }: Applying,
  evaluation: Evaluation | null,
  jobModifyIndex?: number,
): void {
  if (!evaluation) return;
  const known = store.evaluations.get(evaluation.id);
  const written = jobModifyIndex === undefined ? evaluation : { ...evaluation, jobModifyIndex };
  store.putEvaluation({ ...written, createIndex: known?.createIndex ?? index, modifyIndex: index });
}

/**
 * Writes evaluations that a scheduler or the leader has changed, and updates the summaries and statuses of their jobs.
 */
export function putEvaluations(applying: Applying, evaluations: readonly Evaluation[] | null): void {
  const { store, index } = applying;
  for (const evaluation of evaluations ?? []) {
    const { namespace, jobId, queuedAllocations } = evaluation;
    putEvaluation(applying, evaluation);
    if (evaluation.status === "complete") cancelBlocked(applying, evaluation);
    const summary = store.summary(namespace, jobId);
    const next = summary && withQueued(summary, queuedAllocations ?? {});
    if (next !== undefined && next !== summary) store.putSummary({ ...next, modifyIndex: index });
    applying.touchJob(namespace, jobId);
  }
}

/**
 * Cancels a job's older blocked evaluations, which the completed evaluation supersedes. If they stayed open, they would
 * keep the job pending for ever.
 */
function cancelBlocked({ store, index, timeMs }: Applying, { id, namespace, jobId, blockedEval }: Evaluation): void {
  if ((store.allocations.countsOf(namespace, jobId)?.blockedEvaluations ?? 0) === 0) return;
  const blocked = store.openEvaluationsOf(namespace, jobId).filter(({ status }) => status === "blocked");
  const statusDescription = `evaluation ${JSON.stringify(id)} successful`;
  for (const each of blocked.filter((evaluation) => evaluation.id !== blockedEval))
    store.putEvaluation({ ...each, status: "canceled", statusDescription, modifyIndex: index, modifyTimeMs: timeMs });
}
