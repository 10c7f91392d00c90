import { err, ok, type Result } from "#core/base";
import {
  Deployment,
  type Evaluation,
  type EvaluationTrigger,
  hasProgressiveFailure,
  isDeploymentActive,
  isForgottenReport,
  isNewerReport,
  isParent,
  type Job,
  type JobSubmission,
  newEvaluation,
  ownPartOf,
  partOf,
  type Rollout,
  type RolloutClaim,
  RolloutRecord,
  type RolloutRegion,
  targetsOf,
} from "#core/model";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import { changeStatus } from "./apply-deployments.ts";
import { putEvaluation } from "./apply-evaluations.ts";
import { deleteJob, refuseByPlace, stopJob, storeAgreedVersion } from "./apply-jobs.ts";
import { putRecord } from "./local-changes.ts";
import type { Applying, Outcome } from "./outcome.ts";
import { PENDING, putDeployment, STOPPED, SUPERSEDED } from "./put-deployment.ts";
import type {
  RolloutAdvance,
  RolloutBasis,
  RolloutLearn,
  RolloutName,
  RolloutPrepare,
  RolloutRemove,
} from "./rollout-commands.ts";

/** A job has at most this many claims in a region. */
const CLAIMS_MAX = 4;

export const rolloutRules = {
  rolloutPrepare: prepare,
  rolloutRelease: release,
  rolloutLearn: learn,
  rolloutAdvance: advance,
  rolloutRemove: remove,
};

type Report = Pick<RolloutRegion, "status" | "statusDescription"> &
  Partial<Pick<RolloutRegion, "deploymentId" | "isFailing">>;
type Writing = Pick<RolloutLearn, "evaluationId" | "trackedVersions">;

export function rolloutBasisOf(store: Store, namespace: string, jobId: string): RolloutBasis {
  const record = store.rollouts.get(namespace, jobId);
  return {
    index: store.lastIndex,
    jobModifyIndex: store.rollouts.newestJob(namespace, jobId)?.jobModifyIndex ?? 0,
    rolloutId: record?.rollout?.id ?? "",
    claimIds: (record?.claims ?? []).map(({ rollout }) => rollout.id),
  };
}

function prepare(applying: Applying, { region, claim, basis }: RolloutPrepare): Result<Outcome> {
  const { store } = applying;
  const { namespace, jobId, id, version } = claim.rollout;
  const record = store.rollouts.get(namespace, jobId) ?? empty(RolloutRecord, { namespace, jobId });
  const claims = record.claims ?? [];
  if (claims.some(({ rollout }) => rollout.id === id)) return ok({});
  if (!partOf(claim.rollout, region)) return err("invalid", `the rollout does not include region ${region}`);
  const now = rolloutBasisOf(store, namespace, jobId);
  const isUnchanged =
    now.jobModifyIndex === basis.jobModifyIndex &&
    now.rolloutId === basis.rolloutId &&
    claims.every(({ rollout }) => basis.claimIds?.includes(rollout.id)) &&
    store.rollouts.highestVersion(namespace, jobId) < version &&
    store.tableIndex("rollout_removals") <= basis.index;
  if (!isUnchanged || claims.length >= CLAIMS_MAX)
    return err("conflict", "somebody else is changing the job", { hint: "look at the job, and submit it again" });
  putRecord(applying, { ...record, region, claims: [...claims, claim] });
  return ok({});
}

function release(applying: Applying, { namespace, jobId, id }: RolloutName): Result<Outcome> {
  const record = applying.store.rollouts.get(namespace, jobId);
  if (record?.claims?.some(({ rollout }) => rollout.id === id))
    putRecord(applying, { ...record, claims: record.claims.filter(({ rollout }) => rollout.id !== id) });
  return ok({});
}

/**
 * Decides what a region does when it hears of a committed rollout.
 * - `merge`: it already has the rollout, and notes what is new about other regions.
 * - `commit`: it has promised to take part, or it was unreachable earlier and must now leave (stop the job).
 * - `wait`: it is asked to leave, but has a claim that the sender does not know. That claim must be decided first.
 * - `ignore`: the rollout does not concern it, or no longer does.
 */
export function reactionTo(store: Store, rollout: Rollout): "merge" | "commit" | "wait" | "ignore" {
  const record = store.rollouts.get(rollout.namespace, rollout.jobId);
  const own = record && partOf(rollout, record.region);
  if (!record || !own) return "ignore";
  if (record.rollout?.id === rollout.id) return "merge";
  const claimIds = (record.claims ?? []).map((claim) => claim.rollout.id);
  if (claimIds.includes(rollout.id)) return "commit";
  const isReplaced = (id: string | undefined): boolean => id !== undefined && own.replaces?.includes(id) === true;
  const wasAway = own.isLeaving && own.status === "pending";
  if (!wasAway || ![record.rollout?.id, ...claimIds].some(isReplaced)) return "ignore";
  return claimIds.every(isReplaced) ? "commit" : "wait";
}

function learn(applying: Applying, command: RolloutLearn): Result<Outcome> {
  const { store } = applying;
  const { rollout } = command;
  const record = store.rollouts.get(rollout.namespace, rollout.jobId);
  const reaction = reactionTo(store, rollout);
  if (record && reaction === "commit") commit(applying, record, command);
  if (record?.rollout && reaction === "merge") {
    const regions = (record.rollout.regions ?? []).map((known) => {
      const report = partOf(rollout, known.name) ?? known;
      if (known.name !== record.region) return isNewerReport(report, known) ? report : known;
      return isForgottenReport(report, known) ? { ...known, sequence: report.sequence + 1 } : known;
    });
    putRecord(applying, { ...record, rollout: { ...record.rollout, regions } });
  }
  return ok({});
}

function commit(applying: Applying, before: RolloutRecord, command: RolloutLearn): void {
  const { rollout } = command;
  const own = partOf(rollout, before.region);
  const claim = before.claims?.find((each) => each.rollout.id === rollout.id);
  const claims = claim ? (before.claims ?? []).filter((each) => each.rollout.version > rollout.version) : [];
  endEarlierRollout(applying, before, own?.isLeaving ? STOPPED : SUPERSEDED);
  putRecord(applying, { ...before, rollout, staged: null, submission: null, claims });
  if (own?.isLeaving) return report(applying, rollout, leave(applying, before, command, own.purges));
  // If the rollout already lists this region's part as ended, the other regions count it as finished, so it must not
  // begin.
  const isOver = !own || !isDeploymentActive(own);
  if (isOver || !claim?.job) return report(applying, rollout, { status: "cancelled", statusDescription: SUPERSEDED });
  const job = { ...claim.job, version: rollout.version, jobModifyIndex: applying.index };
  if (takesTurns(job)) return report(applying, rollout, stage(applying, { ...claim, job }, command));
  const refusal = register(applying, rollout, job, claim.submission, command);
  report(applying, rollout, refusal ?? { status: "successful", statusDescription: "Job is registered" });
}

/**
 * Whether the regions deploy a job in turns. Jobs without deployments begin in all regions at once, and so does a job
 * that stops being multi-region.
 */
function takesTurns({ multiregion, type }: Job): boolean {
  return multiregion !== null && (type === "service" || type === "system");
}

function endEarlierRollout(applying: Applying, { namespace, jobId }: RolloutRecord, statusDescription: string): void {
  const { store } = applying;
  const deployment = store.rollouts.deploymentOf(namespace, jobId);
  if (deployment && isDeploymentActive(deployment))
    putDeployment(applying, { ...deployment, status: "cancelled", statusDescription });
  const job = store.job(namespace, jobId);
  if (job && store.rollouts.isHeld(job)) deleteJob(applying, job);
}

function leave(applying: Applying, before: RolloutRecord, command: RolloutLearn, purge: boolean): Report {
  const { rollout, trackedVersions } = command;
  const { namespace, jobId, noShutdownDelay } = rollout;
  const job = applying.store.job(namespace, jobId);
  // A local job without a `multiregion` block only shares its name with the rollout's job, and is left alone. The
  // exception is a global stop that arrives after an earlier rollout has already targeted this region.
  const isStoppedAnyway = targetsOf(rollout).length === 0 && ownPartOf(before)?.isLeaving === false;
  if (!job || (job.multiregion === null && !isStoppedAnyway))
    return { status: "successful", statusDescription: "Job is not deployed in this region" };
  if (purge || !job.stop) {
    const evaluation = evaluationOf(applying, rollout, job, "job-deregister", command);
    stopJob(applying, job, { purge, evaluation, noShutdownDelay, trackedVersions });
  }
  return { status: "successful", statusDescription: `Job is ${purge ? "purged from" : "stopped in"} this region` };
}

/** Keeps a version aside until this region's turn, and reserves the deployment that will roll it out. */
function stage(applying: Applying, claim: RolloutClaim & { readonly job: Job }, command: RolloutLearn): Report {
  const { store, index, timeMs } = applying;
  const { rollout, job, submission } = claim;
  const { namespace, jobId } = rollout;
  const { deploymentId, trackedVersions } = command;
  const stored = store.job(namespace, jobId) ?? storeAgreedVersion(applying, job, { submission, trackedVersions });
  const identity = { id: deploymentId, namespace, jobId, jobVersion: job.version, jobCreateIndex: stored.createIndex };
  const origin = { evalPriority: rollout.evalPriority || job.priority, createIndex: index, createTimeMs: timeMs };
  putDeployment(applying, empty(Deployment, { ...identity, ...origin, ...PENDING, isMultiregion: true }));
  // Clients find the deployment of a registration through its evaluation.
  const evaluation = evaluationOf(applying, rollout, job, "job-register", command);
  putEvaluation(applying, evaluation && { ...evaluation, status: "complete", deploymentId }, index);
  changeRecord(applying, rollout, { staged: job, submission });
  return { ...PENDING, deploymentId };
}

/** Makes the version of a rollout the current one. Returns a report if the region can no longer run it. */
function register(
  applying: Applying,
  rollout: Rollout,
  job: Job,
  submission: JobSubmission | null,
  writing: Writing,
): Report | undefined {
  const refusal = refuseByPlace(applying.store, job);
  if (refusal !== undefined) return { status: "failed", statusDescription: `Failed because the ${refusal}` };
  storeAgreedVersion(applying, job, { submission, trackedVersions: writing.trackedVersions });
  putEvaluation(applying, evaluationOf(applying, rollout, job, "job-register", writing), applying.index);
  applying.touchJob(job.namespace, job.id);
  return undefined;
}

function advance(applying: Applying, command: RolloutAdvance): Result<Outcome> {
  const { rollouts } = applying.store;
  const { namespace, jobId, from, status, statusDescription, revertTo, trackedVersions } = command;
  const record = rollouts.get(namespace, jobId);
  const deployment = rollouts.deploymentOf(namespace, jobId);
  const isCurrent = record?.modifyIndex === command.modifyIndex && (deployment?.status ?? "cancelled") === from;
  if (!isCurrent || !record.rollout) return ok({});
  const { rollout } = record;
  if (deployment && status !== from) {
    const job = applying.store.job(namespace, jobId);
    const needsEvaluation = job !== undefined && status === "failed";
    const evaluation = needsEvaluation ? evaluationOf(applying, rollout, job, "deployment-watcher", command) : null;
    if (status === "running") begin(applying, record, deployment, command);
    else changeStatus(applying, deployment, { status, statusDescription, revertTo, evaluation, trackedVersions });
  }
  const now = rollouts.deploymentOf(namespace, jobId) ?? command;
  if (!isDeploymentActive(now)) discardStaged(applying, rollout, trackedVersions);
  const isFailing = deployment !== undefined && hasProgressiveFailure(deployment);
  report(applying, rollout, { status: now.status, statusDescription: now.statusDescription, isFailing });
  return ok({});
}

function begin(applying: Applying, record: RolloutRecord, deployment: Deployment, command: RolloutAdvance): void {
  const { rollout, staged, submission } = record;
  if (!rollout || !staged) return;
  const refusal = register(applying, rollout, staged, submission, command);
  if (refusal) return putDeployment(applying, { ...deployment, ...refusal });
  changeRecord(applying, rollout, { staged: null, submission: null });
  // The garbage collector may have removed a dead job while its next version was waiting.
  const jobCreateIndex = applying.store.job(staged.namespace, staged.id)?.createIndex ?? 0;
  const { status, statusDescription } = command;
  putDeployment(applying, { ...deployment, jobCreateIndex, status, statusDescription });
}

/**
 * Drops the staged version after its deployment has ended. If the job has no other version, it is stopped, so that it
 * never runs.
 */
function discardStaged(applying: Applying, rollout: Rollout, trackedVersions: number): void {
  const job = applying.store.job(rollout.namespace, rollout.jobId);
  if (job && applying.store.rollouts.isHeld(job))
    stopJob(applying, job, { purge: false, evaluation: null, noShutdownDelay: false, trackedVersions });
  changeRecord(applying, rollout, { staged: null, submission: null });
}

function remove({ store: { rollouts } }: Applying, { namespace, jobId, modifyIndex }: RolloutRemove): Result<Outcome> {
  const record = rollouts.get(namespace, jobId);
  if (record?.modifyIndex === modifyIndex) rollouts.delete(record);
  return ok({});
}

/** Records a new status of this region's part, for the other regions to learn. */
function report(applying: Applying, rollout: Rollout, change: Report): void {
  const region = applying.store.rollouts.get(rollout.namespace, rollout.jobId)?.region;
  const regions = (rollout.regions ?? []).map((part) =>
    part.name === region ? { ...part, ...change, sequence: part.sequence + 1, modifyTimeMs: applying.timeMs } : part,
  );
  changeRecord(applying, rollout, { rollout: { ...rollout, regions } });
}

function changeRecord(applying: Applying, { namespace, jobId }: Rollout, change: Partial<RolloutRecord>): void {
  const record = applying.store.rollouts.get(namespace, jobId);
  if (record) putRecord(applying, { ...record, ...change });
}

function evaluationOf(
  { timeMs }: Applying,
  { evalPriority }: Rollout,
  job: Job,
  triggeredBy: EvaluationTrigger,
  { evaluationId }: Writing,
): Evaluation | null {
  if (isParent(job)) return null;
  const priority = evalPriority || job.priority;
  return newEvaluation({ ...job, priority }, triggeredBy, { id: evaluationId, nowMs: timeMs });
}
