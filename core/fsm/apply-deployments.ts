import { err, ok, type Result } from "#core/base";
import {
  BLOCKED_DESCRIPTION,
  type Deployment,
  type DeploymentState,
  type DeploymentStatus,
  isCanarying,
  isDeploymentActive,
  isDeploymentOf,
  isReserved,
  type Job,
} from "#core/model";
import type { Store } from "#core/store";
import { putEvaluation } from "./apply-evaluations.ts";
import { applyJobRegister } from "./apply-jobs.ts";
import { putVersion } from "./apply-versions.ts";
import { isSatisfied, progressDeadlineMs, withStates } from "./deployment-counts.ts";
import { setHealth } from "./health.ts";
import type {
  DeploymentHealth,
  DeploymentPromotion,
  DeploymentStatusChange,
  DeploymentTarget,
} from "./deployment-commands.ts";
import { PENDING, putDeployment, SUPERSEDED } from "./put-deployment.ts";
import type { Applying, Outcome } from "./outcome.ts";

/**
 * Stores a deployment that the scheduler has created. If the job has changed since, it is stored as cancelled. A
 * multi-region rollout may have reserved the id beforehand. If that placeholder is not running, its status is kept.
 */
export function addDeployment(applying: Applying, deployment: Deployment): void {
  const { store, index, timeMs } = applying;
  const known = store.deployments.get(deployment.id);
  if (known && !isReserved(known)) return;
  const job = store.job(deployment.namespace, deployment.jobId);
  const isCurrent = job !== undefined && isDeploymentOf(deployment, job) && !job.stop;
  putDeployment(applying, {
    ...deployment,
    ...(!isCurrent && { status: "cancelled", statusDescription: SUPERSEDED }),
    ...(known && known.status !== "running" && { status: known.status, statusDescription: known.statusDescription }),
    isMultiregion: known !== undefined,
    taskGroups: withNewDeadlines(deployment, timeMs),
    createIndex: index,
    createTimeMs: timeMs,
  });
}

/** Changes how many allocations the groups of a running deployment need. */
export function setTargets(applying: Applying, id: string, targets: readonly DeploymentTarget[]): void {
  const deployment = applying.store.deployments.get(id);
  if (!deployment || !isDeploymentActive(deployment)) return;
  const states = new Map(Object.entries(deployment.taskGroups ?? {}));
  for (const { group, desiredTotal, desiredCanaries } of targets) {
    const state = states.get(group);
    if (!state) continue;
    const deadlineMs = isSatisfied(state) ? progressDeadlineMs(state, applying.timeMs) : state.requireProgressByMs;
    states.set(group, { ...state, desiredTotal, desiredCanaries, requireProgressByMs: deadlineMs });
  }
  putDeployment(applying, { ...deployment, taskGroups: Object.fromEntries(states) });
}

function withNewDeadlines(deployment: Deployment, timeMs: number): Deployment["taskGroups"] {
  if (isReserved(deployment)) return null;
  const states = Object.entries(deployment.taskGroups ?? {});
  return withStates(
    deployment,
    states.map(
      ([name, state]) => [name, { ...state, requireProgressByMs: progressDeadlineMs(state, timeMs) }] as const,
    ),
  );
}

const verbs: Partial<Record<DeploymentStatus, string>> = {
  failed: "fail",
  paused: "pause",
  running: "pause",
  unblocking: "unblock",
};

/** Finds a deployment that is still active. `what` names the refused action in the error for a terminal deployment. */
function activeDeployment(store: Store, id: string, what: string): Result<Deployment> {
  const deployment = store.deployments.get(id);
  if (!deployment) return err("invalid", "deployment not found");
  if (!isDeploymentActive(deployment)) return err("invalid", `can't ${what} terminal deployment`);
  return ok(deployment);
}

/**
 * Pauses, resumes or ends a deployment. Resuming resets the progress deadline. If the deployment succeeds, its version
 * of the job counts as stable from now on.
 */
export function applyDeploymentStatus(applying: Applying, command: DeploymentStatusChange): Result<Outcome> {
  const found = activeDeployment(applying.store, command.deploymentId, verbs[command.status] ?? "end");
  if (!found.ok) return found;
  const change = found.value.isMultiregion ? amongRegions(applying.store, found.value, command) : ok(command);
  return change.ok ? changeStatus(applying, found.value, change.value) : change;
}

type StatusChange = Omit<DeploymentStatusChange, "deploymentId">;

/**
 * Adjusts or refuses a status change of a multi-region deployment. Only the rollout may start the deployment or mark it
 * as successful. A complete deployment cannot be paused or resumed, because the next region may have begun.
 */
function amongRegions(store: Store, deployment: Deployment, change: StatusChange): Result<StatusChange> {
  const { status, namespace, jobId } = deployment;
  const isComplete = status === "blocked" || status === "unblocking";
  if (change.status === "failed") return ok(change);
  if (change.status === "unblocking") {
    const hint = "only a deployment that is complete and waits for other regions can be unblocked";
    return isComplete ? ok(change) : err("bad_request", `can't unblock ${status} deployment`, { hint });
  }
  if (isComplete) {
    const hint = "it is complete in this region; pause the deployment of a region that is pending or running";
    return err("bad_request", `can't pause or resume ${status} deployment`, { hint });
  }
  if (change.status === "successful")
    return ok({ ...change, status: "blocked", statusDescription: BLOCKED_DESCRIPTION });
  const isWaiting = change.status === "running" && store.rollouts.get(namespace, jobId)?.staged;
  return ok(isWaiting ? { ...change, ...PENDING } : change);
}

export function changeStatus(applying: Applying, deployment: Deployment, command: StatusChange): Result<Outcome> {
  const { store, timeMs } = applying;
  const { status, statusDescription, revertTo } = command;
  const taskGroups = status === "running" ? withNewDeadlines(deployment, timeMs) : deployment.taskGroups;
  putDeployment(applying, { ...deployment, status, statusDescription, taskGroups });
  const job = store.jobVersion(deployment.namespace, deployment.jobId, deployment.jobVersion);
  if (status === "successful" && job?.createIndex === deployment.jobCreateIndex)
    putVersion(applying, { ...job, stable: true });
  if (revertTo !== null) return revert(applying, command, deployment, revertTo);
  putEvaluation(applying, command.evaluation);
  applying.touchJob(deployment.namespace, deployment.jobId);
  return ok({});
}

/**
 * Registers an earlier version of the job again. This happens in the log entry that ends the deployment, so that a
 * crash cannot leave the deployment failed but the job not reverted.
 */
function revert(
  applying: Applying,
  { evaluation, trackedVersions }: StatusChange,
  { namespace, jobId }: Deployment,
  version: number,
): Result<Outcome> {
  const { store } = applying;
  const wanted = store.jobVersion(namespace, jobId, version);
  if (!wanted) {
    putEvaluation(applying, evaluation);
    return ok({});
  }
  const job: Job = { ...wanted, stop: false, submitTimeMs: 0 };
  return applyJobRegister(applying, {
    job,
    submission: store.submission(namespace, jobId, version) ?? null,
    evaluation,
    enforceIndex: false,
    jobModifyIndex: 0,
    preserveCounts: false,
    preserveResources: false,
    trackedVersions,
  });
}

/** Promotes canaries. Refuses if some of them are not healthy yet. */
export function applyDeploymentPromotion(applying: Applying, command: DeploymentPromotion): Result<Outcome> {
  const found = activeDeployment(applying.store, command.deploymentId, "promote");
  if (!found.ok) return found;
  const deployment = found.value;
  if (isReserved(deployment))
    return err("bad_request", "the deployment has no canaries in this region", {
      hint: "`drover deployment status` shows which region is deploying; select it with -region",
    });
  const named = Object.entries(deployment.taskGroups ?? {}).filter(
    ([name, state]) => !state.promoted && (command.all || command.groups?.includes(name)),
  );
  const wanted = named.filter(([, state]) => !state.progressive);
  if (wanted.length < named.length && !wanted.some(([, state]) => isCanarying(state)))
    return err("bad_request", "the canaries of a progressive deployment are promoted after its last step", {
      hint: "`drover deployment skip` passes the current step, and `drover deployment approve` opens a gate",
    });
  return promoteGroups(applying, deployment, wanted, command.evaluation);
}

export function promoteGroups(
  applying: Applying,
  deployment: Deployment,
  wanted: readonly (readonly [string, DeploymentState])[],
  evaluation: DeploymentPromotion["evaluation"],
): Result<Outcome> {
  const { store, timeMs } = applying;
  const problems = wanted.flatMap(([name, state]) => {
    const healthy = healthyCanaries(store, state).length;
    const text = `Task group ${JSON.stringify(name)} has ${healthy}/${state.desiredCanaries} healthy allocations`;
    return healthy < state.desiredCanaries ? [`\t* ${text}\n`] : [];
  });
  if (problems.length > 0) {
    const title = problems.length === 1 ? "1 error occurred" : `${problems.length} errors occurred`;
    return err("invalid", `${title}:\n${problems.join("")}\n`);
  }
  for (const [, state] of wanted) for (const slot of healthyCanaries(store, state)) endCanary(applying, slot);
  const promoted = wanted.map(([name, state]) => {
    const requireProgressByMs = isCanarying(state) ? progressDeadlineMs(state, timeMs) : state.requireProgressByMs;
    const next = { ...state, promoted: true, requireProgressByMs };
    return [name, next] as const;
  });
  const taskGroups = withStates(deployment, promoted);
  const isWaiting = Object.values(taskGroups).some(isCanarying);
  const isRunning = deployment.status === "running" && !isWaiting;
  const statusDescription = isRunning ? "Deployment is running" : deployment.statusDescription;
  putDeployment(applying, { ...deployment, taskGroups, statusDescription });
  putEvaluation(applying, evaluation);
  applying.touchJob(deployment.namespace, deployment.jobId);
  return ok({});
}

/** Returns the slots of the canaries that run and are healthy. */
export function healthyCanaries({ allocations }: Store, { placedCanaries }: DeploymentState): number[] {
  const slots = (placedCanaries ?? []).map((id) => allocations.slotOf(id)).filter((slot) => slot !== undefined);
  return slots.filter((slot) => allocations.isLiveAt(slot) && allocations.healthAt(slot) === "healthy");
}

function endCanary(applying: Applying, slot: number): void {
  const { deploymentStatus } = applying.store.controlAt(slot);
  if (!deploymentStatus) return;
  applying.store.changeAllocationControl(slot, { deploymentStatus: { ...deploymentStatus, canary: false } });
  announce(applying, slot);
}

/** Sets the health of allocations that an operator has marked as healthy or unhealthy. */
export function applyDeploymentHealth(applying: Applying, command: DeploymentHealth): Result<Outcome> {
  const { store } = applying;
  const found = activeDeployment(store, command.deploymentId, "set health of allocations for a");
  if (!found.ok) return found;
  const judged = [...(command.healthyIds ?? []), ...(command.unhealthyIds ?? [])];
  const number = store.allocations.deployments.find(command.deploymentId);
  const slots = new Map(judged.map((id) => [id, store.allocations.slotOf(id)]));
  for (const [id, slot] of slots) {
    if (slot === undefined) return err("invalid", `unknown alloc ${JSON.stringify(id)}`);
    if (store.allocations.columns.deployment.get(slot) !== number)
      return err("invalid", `allocation ${JSON.stringify(id)} does not belong to deployment ${command.deploymentId}`);
  }
  for (const id of command.healthyIds ?? []) judge(applying, slots.get(id) as number, true);
  for (const id of command.unhealthyIds ?? []) judge(applying, slots.get(id) as number, false);
  putEvaluation(applying, command.evaluation);
  applying.touchJob(found.value.namespace, found.value.jobId);
  return ok({});
}

function judge(applying: Applying, slot: number, isHealthy: boolean): void {
  setHealth(applying, slot, isHealthy);
  announce(applying, slot);
}

/** Writes the statuses of an allocation again, so that its node and waiting queries notice a change to other fields. */
export function announce({ store, timeMs }: Applying, slot: number): void {
  const [desired, client] = [store.allocations.desiredAt(slot), store.allocations.clientAt(slot)];
  store.setAllocationStatuses(slot, "desired", { desired, client, timeMs });
}
