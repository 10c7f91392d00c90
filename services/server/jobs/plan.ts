import { type Clock, type Random, uuidFrom } from "#core/base";
import { warningText } from "#core/jobspec";
import { type Evaluation, type Job, type JobPlanResponse, newEvaluation, nextPeriodicLaunchMs } from "#core/model";
import { blockedEvaluation, quotaEffects, scheduleInSteps } from "#core/scheduler";
import { hasSameSpec, type Store } from "#core/store";
import { explainPlan } from "#core/why";
import { inTurns } from "#server/worker";

export interface PlanInput {
  readonly store: Store;
  readonly random: Random;
  readonly clock: Clock;
  /** Resolves in the next turn of the event loop. */
  readonly nextTurn: () => Promise<void>;
  readonly warnings: readonly string[];
  readonly explain: boolean;
}

/** Predicts the changes that registering the job now would cause. The diff is left out, and nothing is written. */
export function planJob(wanted: Job, input: PlanInput): Promise<JobPlanResponse> {
  // Keep the store from reusing slots until all steps are done, because the steps refer to rows by slot.
  const held = input.store.hold();
  return inTurns(planning(wanted, input), input).finally(() => held[Symbol.dispose]());
}

function* planning(wanted: Job, input: PlanInput): Generator<undefined, JobPlanResponse, undefined> {
  const { store, random, clock } = input;
  const nowMs = clock.nowMs();
  const existing = store.job(wanted.namespace, wanted.id);
  const job = asRegistered(wanted, existing);
  const evaluation = dryEvaluation(job, input, nowMs);
  const decision = yield* scheduleInSteps(evaluation, { store, random, nowMs, plannedJob: job });
  const blocked = blockedEvaluation(evaluation, decision, { id: uuidFrom(random), snapshotIndex: 0, nowMs });
  return {
    annotations: decision.annotations,
    failedTgAllocs: blocked?.failedTgAllocs ?? null,
    jobModifyIndex: store.rollouts.newestJob(job.namespace, job.id)?.jobModifyIndex ?? 0,
    createdEvals: blocked ? [blocked] : null,
    quotaEffects: input.explain ? quotaEffects(store, decision) : null,
    explanations: input.explain ? yield* explainPlan(store, job, decision) : null,
    diff: null,
    nextPeriodicLaunchMs: nextPeriodicLaunchMs(job.periodic, nowMs) ?? null,
    warnings: warningText(input.warnings),
    index: existing?.modifyIndex ?? 0,
  };
}

/**
 * Returns the job with the version that it would get. The scheduler compares this version with those of existing
 * allocations.
 */
function asRegistered(job: Job, existing: Job | undefined): Job {
  if (!existing) return job;
  const isUnchanged = hasSameSpec(existing, job) && !existing.stop;
  return isUnchanged ? existing : { ...job, version: existing.version + 1, createIndex: existing.createIndex };
}

function dryEvaluation(job: Job, { store, random }: PlanInput, nowMs: number): Evaluation {
  const jobModifyIndex = store.job(job.namespace, job.id)?.modifyIndex ?? 0;
  return newEvaluation(job, "job-register", { id: uuidFrom(random), nowMs }, { jobModifyIndex, annotatePlan: true });
}
