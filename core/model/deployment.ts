/** Declares a deployment, which is the rollout of one version of a job. */
import {
  bool,
  durationNs,
  instantMs,
  int,
  list,
  map,
  ref,
  text,
  timeMs,
  word,
  struct,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";
import { hasPassedSteps, ProgressiveState } from "./progressive-state.ts";
import { deploymentStatuses } from "./words.ts";

const deploymentStateFields = {
  autoRevert: bool(1),
  autoPromote: bool(2),
  progressDeadlineNs: durationNs(3),
  requireProgressByMs: timeMs(4),
  promoted: bool(5),
  placedCanaries: list(6, text),
  desiredCanaries: int(7),
  desiredTotal: int(8),
  placedAllocs: int(9),
  healthyAllocs: int(10),
  unhealthyAllocs: int(11),
  /** The baseline of a progressive deployment runs the old version, so the counts above do not include it. */
  desiredBaselines: int(12, { omitEmpty: true }),
  healthyBaselines: int(13, { omitEmpty: true }),
  progressive: ref(14, () => ProgressiveState, { nullable: true, omitEmpty: true }),
};
export interface DeploymentState extends InferFields<typeof deploymentStateFields> {}
export interface DeploymentStateDraft extends DraftFields<typeof deploymentStateFields> {}
export const DeploymentState: Struct<DeploymentState, DeploymentStateDraft> = struct(
  "DeploymentState",
  deploymentStateFields,
);

const deploymentFields = {
  id: text(1),
  namespace: text(2),
  jobId: text(3),
  jobVersion: int(4),
  jobModifyIndex: int(5),
  jobSpecModifyIndex: int(6),
  jobCreateIndex: int(7),
  isMultiregion: bool(8),
  taskGroups: map(
    9,
    ref.of(() => DeploymentState),
  ),
  status: word(10, deploymentStatuses),
  statusDescription: text(11),
  evalPriority: int(12),
  createIndex: int(13),
  modifyIndex: int(14),
  createTimeMs: instantMs(15),
  modifyTimeMs: instantMs(16),
};
export interface Deployment extends InferFields<typeof deploymentFields> {}
export interface DeploymentDraft extends DraftFields<typeof deploymentFields> {}
export const Deployment: Struct<Deployment, DeploymentDraft> = struct("Deployment", deploymentFields);

/** Whether a group keeps its old allocations until somebody promotes the canaries. */
export function isCanarying({ desiredCanaries, promoted }: DeploymentState): boolean {
  return desiredCanaries > 0 && !promoted;
}

/** Whether all canaries are healthy, and somebody has to promote at least one group by hand. */
export function awaitsPromotion({ taskGroups, status }: Deployment): boolean {
  const waiting = Object.values(taskGroups ?? {}).filter(isCanarying);
  const isReady = waiting.every((state) => state.healthyAllocs >= state.desiredCanaries);
  return status === "running" && waiting.some((state) => !state.autoPromote) && isReady;
}

/** Whether a group has all the healthy canaries and baseline instances that it needs before its promotion. */
export function hasTrialInstances(state: DeploymentState): boolean {
  return state.healthyAllocs >= state.desiredCanaries && state.healthyBaselines >= state.desiredBaselines;
}

/** Returns the states of the groups whose traffic moves in steps. */
export function progressiveStatesOf({ taskGroups }: Pick<Deployment, "taskGroups">): ProgressiveState[] {
  return Object.values(taskGroups ?? {}).flatMap(({ progressive }) => progressive ?? []);
}

/** Whether a progressive deployment has found its version bad, or has been aborted. */
export function hasProgressiveFailure(deployment: Pick<Deployment, "taskGroups">): boolean {
  return progressiveStatesOf(deployment).some(({ failure }) => failure !== "");
}

/** Whether only an approval can move the deployment on. That is not so while another group is still in a step. */
export function awaitsApproval(deployment: Deployment): boolean {
  const open = progressiveStatesOf(deployment).filter((state) => !hasPassedSteps(state));
  return deployment.status === "running" && open.length > 0 && open.every(({ phase }) => phase === "waiting");
}

/** Returns the status description of a running deployment that moves traffic, or undefined if it moves none. */
export function trafficDescription(taskGroups: Deployment["taskGroups"]): string | undefined {
  const open = progressiveStatesOf({ taskGroups }).filter(({ phase }) => phase !== "ended");
  const shares = open.map(({ service, canaryPercent }) => `${canaryPercent} % of the traffic of ${service}`);
  const waits = open.some(({ phase }) => phase === "waiting") ? " and requires approval" : "";
  return shares.length === 0 ? undefined : `Deployment is running with ${shares.join(", ")}${waits}`;
}

/** Returns the status description for use after "has failed:". A verdict then begins with the name of its service. */
export function deploymentFailureText(deployment: Deployment): string {
  return hasProgressiveFailure(deployment)
    ? deployment.statusDescription.replace(/^Failed due to /, "service ")
    : deployment.statusDescription;
}

export const BLOCKED_DESCRIPTION = "Deployment is complete but waiting for peer region";
export const UNBLOCKING_DESCRIPTION = "Deployment is unblocking remaining regions";

/** Whether a multi-region deployment has no groups yet. The scheduler adds them when the region's turn has begun. */
export function isReserved({ isMultiregion, taskGroups }: Deployment): boolean {
  return isMultiregion && taskGroups === null;
}

/** Returns the progress of a group. The lookup is safe for group names such as `constructor`. */
export function deploymentStateOf({ taskGroups }: Deployment, group: string): DeploymentState | undefined {
  return taskGroups && Object.hasOwn(taskGroups, group) ? taskGroups[group] : undefined;
}

const deploymentUpdateResponseFields = {
  evalId: text(1),
  evalCreateIndex: int(2),
  deploymentModifyIndex: int(3),
  revertedJobVersion: int(4, { nullable: true }),
  index: int(5),
};
/** The response to an action on a deployment. */
export interface DeploymentUpdateResponse extends InferFields<typeof deploymentUpdateResponseFields> {}
export const DeploymentUpdateResponse: Struct<
  DeploymentUpdateResponse,
  DraftFields<typeof deploymentUpdateResponseFields>
> = struct("DeploymentUpdateResponse", deploymentUpdateResponseFields);
