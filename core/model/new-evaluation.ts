import { empty } from "#core/schema";
import { Evaluation } from "./evaluation.ts";
import type { Job } from "./job.ts";
import type { EvaluationTrigger } from "./words.ts";

/** The id and the time of a new evaluation. The caller supplies them, because `core` has no clock or source of ids. */
export interface EvaluationOrigin {
  readonly id: string;
  readonly nowMs: number;
}

/** Creates a pending evaluation of a job. */
export function newEvaluation(
  job: Pick<Job, "namespace" | "id" | "type" | "priority">,
  triggeredBy: EvaluationTrigger,
  { id, nowMs }: EvaluationOrigin,
  known: Partial<Evaluation> = {},
): Evaluation {
  const { namespace, id: jobId, type, priority } = job;
  const identity = { id, namespace, jobId, type, priority, triggeredBy };
  return empty(Evaluation, { ...identity, status: "pending", createTimeMs: nowMs, modifyTimeMs: nowMs, ...known });
}
