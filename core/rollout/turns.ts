/**
 * Decides what a region does next in a rollout. Each region decides for itself, from what it has heard of the others.
 * That is safe with outdated knowledge, because a region that has finished never deploys again.
 */
import { type Random, uuidFrom } from "#core/base";
import { failing } from "#core/deployment";
import type { Command } from "#core/fsm";
import {
  BLOCKED_DESCRIPTION,
  type Deployment,
  hasProgressiveFailure,
  isDeploymentActive,
  isReserved,
  ownPartOf,
  progressiveStatesOf,
  type Rollout,
  type RolloutRecord,
  type RolloutRegion,
  targetsOf,
  UNBLOCKING_DESCRIPTION,
} from "#core/model";
import type { Store } from "#core/store";

export interface RolloutWriting {
  readonly random: Random;
  /** The setting `server.job_tracked_versions`. */
  readonly trackedVersions: number;
}

type Change = Pick<Deployment, "status" | "statusDescription"> & { readonly revertTo?: number | null };

const REMOVED: Change = { status: "cancelled", statusDescription: "Cancelled because the deployment was removed" };

/** Returns the command that advances this region's part, or undefined if there is nothing to do now. */
export function nextTurnStep(store: Store, record: RolloutRecord, writing: RolloutWriting): Command | undefined {
  const { namespace, jobId, modifyIndex, rollout } = record;
  const own = ownPartOf(record);
  if (!rollout || !own || !isDeploymentActive(own)) return undefined;
  const deployment = store.rollouts.deploymentOf(namespace, jobId);
  const now = deployment ?? REMOVED;
  const change: Change | undefined =
    deployment && isReported(own, deployment) ? changeOf(store, record, rollout, deployment) : now;
  if (!change) return undefined;
  const { status, statusDescription, revertTo = null } = change;
  const step = { from: now.status, status, statusDescription, revertTo };
  const written = { evaluationId: uuidFrom(writing.random), trackedVersions: writing.trackedVersions };
  return { name: "rolloutAdvance", payload: { namespace, jobId, modifyIndex, ...step, ...written } };
}

function isReported(own: RolloutRegion, deployment: Deployment): boolean {
  const hasStatus = own.status === deployment.status && own.statusDescription === deployment.statusDescription;
  return hasStatus && own.isFailing === hasProgressiveFailure(deployment);
}

/** Returns the next status of a deployment, if any. The current one must already be recorded in the region's part. */
function changeOf(store: Store, record: RolloutRecord, rollout: Rollout, deployment: Deployment): Change | undefined {
  const { status } = deployment;
  if (status === "unblocking") {
    const isSettled = progressiveStatesOf(deployment).every(({ phase, failure }) => phase === "ended" && !failure);
    return isSettled ? { status: "successful", statusDescription: "Deployment completed successfully" } : undefined;
  }
  // Wait for the scheduler. Only it can tell whether there is anything to deploy, and whether to revert on a failure.
  const isUnscheduled = status === "running" && isReserved(deployment);
  if (isUnscheduled && awaitsScheduler(store, deployment)) return undefined;
  if (isFailedByPeer(rollout, record.region)) {
    // A progressive deployment first moves its traffic back, and then fails by itself.
    if (progressiveStatesOf(deployment).some(({ phase, failure }) => phase !== "ended" || failure !== ""))
      return undefined;
    return { status: "failed", ...failing(store, deployment, "Failed because of an error in peer region") };
  }
  if (isUnscheduled) return { status: "blocked", statusDescription: BLOCKED_DESCRIPTION };
  const targets = targetsOf(rollout);
  const cancelled = targets.find((part) => part.status === "cancelled");
  if (record.staged && cancelled)
    return {
      status: "cancelled",
      statusDescription: `Cancelled because the job has changed in region ${cancelled.name}`,
    };
  if (status === "pending" && awaitedRegions(rollout, record.region).length === 0)
    return { status: "running", statusDescription: "Deployment is running" };
  if (status === "blocked" && targets.every((part) => hasFinished(part) && !hasFailed(part)))
    return { status: "unblocking", statusDescription: UNBLOCKING_DESCRIPTION };
  return undefined;
}

function awaitsScheduler(store: Store, { namespace, jobId }: Deployment): boolean {
  return store.openEvaluationsOf(namespace, jobId).some((each) => each.status === "pending" && each.waitUntilMs === 0);
}

/** Whether a deployment must fail because another region has failed. One that has been unblocked goes on regardless. */
export function mustFollowFailedPeer({ rollouts }: Store, { id, namespace, jobId, status }: Deployment): boolean {
  const record = rollouts.get(namespace, jobId);
  if (!record?.rollout || status === "unblocking" || rollouts.deploymentOf(namespace, jobId)?.id !== id) return false;
  return isFailedByPeer(record.rollout, record.region);
}

function isFailedByPeer(rollout: Rollout, region: string): boolean {
  if (rollout.onFailure === "fail_local") return false;
  const peers = rollout.onFailure === "fail_all" ? targetsOf(rollout) : targetsBefore(rollout, region);
  return peers.some((part) => part.name !== region && hasFailed(part));
}

/** A region counts as failed from its bad verdict on, because moving its traffic back can take arbitrarily long. */
function hasFailed({ status, isFailing }: RolloutRegion): boolean {
  return status === "failed" || isFailing;
}

/**
 * Returns the regions that keep a region from beginning its turn. First, all regions must confirm the rollout, because
 * they may be deploying an earlier version until then. After that, fewer than `max_parallel` of the regions before
 * this one may be unfinished.
 */
export function awaitedRegions(rollout: Rollout, region: string): RolloutRegion[] {
  const unconfirmed = (rollout.regions ?? []).filter(({ status }) => status === "initializing");
  if (unconfirmed.length > 0) return unconfirmed;
  const unfinished = targetsBefore(rollout, region).filter((part) => !hasFinished(part));
  return rollout.maxParallel > 0 && unfinished.length >= rollout.maxParallel ? unfinished : [];
}

function targetsBefore(rollout: Rollout, region: string): RolloutRegion[] {
  const targets = targetsOf(rollout);
  const position = targets.findIndex(({ name }) => name === region);
  return targets.slice(0, position);
}

function hasFinished(part: RolloutRegion): boolean {
  return part.status === "blocked" || part.status === "unblocking" || !isDeploymentActive(part);
}
