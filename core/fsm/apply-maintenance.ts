import { err, ok, type Result } from "#core/base";
import type { JobSummary } from "#core/model";
import type { Store } from "#core/store";
import type { EvaluationsDelete, SummariesRepair, SummarizedJob } from "./maintenance-commands.ts";
import type { Applying, Outcome } from "./outcome.ts";
import { recounted } from "./summary.ts";

/** Returns a failure unless the processing of evaluations is paused. */
export function checkPaused(store: Store): Result<void> {
  if (store.schedulerConfiguration?.pauseEvalBroker) return ok(undefined);
  return err("invalid", "eval broker is enabled; eval broker must be paused to delete evals", {
    hint: "set PauseEvalBroker in the scheduler's configuration first",
  });
}

export function applyEvaluationsDelete(applying: Applying, { ids }: EvaluationsDelete): Result<Outcome> {
  const { store } = applying;
  const paused = checkPaused(store);
  if (!paused.ok) return paused;
  for (const id of ids ?? []) {
    const evaluation = store.evaluations.get(id);
    if (!evaluation) continue;
    store.deleteEvaluation(evaluation);
    applying.touchJob(evaluation.namespace, evaluation.jobId);
  }
  return ok({});
}

/** Returns the summary of a job with corrected counts, or undefined if the counts are already correct. */
export function repairedSummary(store: Store, { namespace, id }: SummarizedJob): JobSummary | undefined {
  const summary = store.summary(namespace, id);
  if (!summary) return undefined;
  const repaired = recounted(summary, store.allocations.countsOf(namespace, id));
  return repaired === summary ? undefined : repaired;
}

export function applySummariesRepair({ store, index }: Applying, { jobs }: SummariesRepair): Result<Outcome> {
  for (const job of jobs ?? []) {
    const repaired = repairedSummary(store, job);
    if (repaired) store.putSummary({ ...repaired, modifyIndex: index });
  }
  return ok({});
}
