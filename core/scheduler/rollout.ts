import {
  Deployment,
  DeploymentState,
  deploymentStateOf,
  hasReverted,
  isCanarying,
  isDeploymentActive,
  isDeploymentOf,
  type Job,
  progressiveServiceOf,
  ProgressiveState,
  progressiveStatesOf,
  ProgressiveStep,
  type TaskGroup,
  trafficDescription,
} from "#core/model";
import { empty } from "#core/schema";
import { isBaselineAt, relapsesOf, type Store } from "#core/store";
import { type Baseline, baselineOf, firstTrial } from "./baseline.ts";

/** The rollout of the job version that is being scheduled. */
export interface Rollout {
  /** The deployment of this version, which may be over, or undefined if there is none. */
  readonly deployment: Deployment | undefined;
  /** The id that a new deployment must have, because a rollout across regions has reserved it. */
  readonly reservedId: string | undefined;
  /** The number by which the allocation table refers to the deployment. */
  readonly number: number | undefined;
  /** The slots of all canaries that nobody has promoted, including those of earlier versions. */
  readonly canaries: ReadonlySet<number>;
  /** The slots of all baseline allocations, including those of earlier deployments. */
  readonly baselines: ReadonlySet<number>;
  /** The slots of the new allocations that were healthy but do not work now, and the times from which they will. */
  readonly relapses: ReadonlyMap<number, number>;
  /**
   * Whether this version is an automatic revert. A revert needs no canaries, because it restores a stable version and
   * there might be nobody to promote them.
   */
  readonly beginsRevert: boolean;
}

/** Finds the deployment of a version, and the canaries among the allocations of the job. */
export function rolloutOf(store: Store, job: Job, slots: readonly number[], nowMs: number): Rollout {
  const { allocations } = store;
  const latest = store.latestDeployment(job.namespace, job.id);
  const reserved = store.rollouts.reservedFor(job);
  // A deployment that was reserved for this version stops placements while it is paused or after it has ended.
  const halted = reserved?.status === "running" ? undefined : reserved;
  const deployment = latest && isDeploymentOf(latest, job) ? latest : halted;
  const numbers = new Set(slots.map((slot) => allocations.columns.deployment.get(slot)));
  const known = [...numbers].map((number) => store.deployments.get(allocations.deployments.at(number)));
  const states = known.flatMap((each) => Object.values(each?.taskGroups ?? {})).filter((state) => !state.promoted);
  const canaries = states.flatMap((state) => (state.placedCanaries ?? []).map((id) => allocations.slotOf(id)));
  const hasBaselines = known.some((each) => each && progressiveStatesOf(each).length > 0);
  return {
    baselines: new Set(hasBaselines ? slots.filter((slot) => isBaselineAt(store, slot)) : []),
    deployment,
    relapses: deployment && isDeploymentActive(deployment) ? relapsesOf(store, deployment, nowMs) : new Map(),
    reservedId: reserved?.id,
    beginsRevert: latest !== undefined && hasReverted(latest) && followsDirectly(store, job, latest),
    number: deployment && allocations.deployments.find(deployment.id),
    canaries: new Set(canaries.filter((slot) => slot !== undefined)),
  };
}

/** Whether an allocation runs beside the regular ones, as a canary or in a baseline. */
export function isOnTrial({ canaries, baselines }: Rollout, slot: number): boolean {
  return canaries.has(slot) || baselines.has(slot);
}

/**
 * Whether `job` is the version that directly follows the deployment's version. Their numbers may differ by more than 1,
 * because the versions of a multi-region job have gaps.
 */
function followsDirectly(store: Store, job: Job, { jobVersion, jobCreateIndex }: Deployment): boolean {
  if (jobCreateIndex !== job.createIndex || jobVersion >= job.version) return false;
  return !store.versionsOf(job.namespace, job.id).some(({ version }) => version > jobVersion && version < job.version);
}

/** The changes that a rollout allows in a group now. */
export interface Pace {
  /** The number of allocations that the new version may replace. */
  readonly replaceable: number;
  /** Whether the new version may add allocations that do not replace existing ones. */
  readonly mayGrow: boolean;
  /** The number of canaries that should run beside the old allocations. */
  readonly canaries: number;
  /** Whether missing canaries may be started. Lost ones are replaced in any case. */
  readonly mayStartCanaries: boolean;
  readonly baseline?: Baseline | undefined;
}

export const unlimited: Pace = { replaceable: Infinity, mayGrow: true, canaries: 0, mayStartCanaries: false };
const held: Pace = { replaceable: 0, mayGrow: false, canaries: 0, mayStartCanaries: false };

/** The allocations of a group, as far as they matter for the pace of its rollout. */
export interface GroupState {
  /** The slots of all allocations that stay on their nodes. */
  readonly here: readonly number[];
  /** The slots of the allocations that the new version has to replace. */
  readonly outdated: readonly number[];
  /** The number of allocations that this plan adds to the rollout by an in-place update and that are not healthy. */
  readonly joining: number;
}

/** Whether the job is of a type that has deployments. */
export function isRolledOut({ type }: Job): boolean {
  return type === "service" || type === "system";
}

/** Whether the `update` block of a group asks for a rollout in steps. */
export function hasRollout(job: Job, { update, count }: TaskGroup): boolean {
  return isRolledOut(job) && update !== null && update.maxParallel > 0 && count > 0;
}

export function paceOf(store: Store, job: Job, group: TaskGroup, rollout: Rollout, now: GroupState): Pace {
  if (!hasRollout(job, group) || group.update === null) return unlimited;
  const { maxParallel, canary } = group.update;
  const { deployment } = rollout;
  if (deployment === undefined) {
    const canaries = now.outdated.length > 0 && !rollout.beginsRevert ? canary : 0;
    if (canaries > 0) return { ...held, canaries, mayStartCanaries: true, ...firstTrial(store, group, now.outdated) };
    return { ...unlimited, replaceable: Math.max(0, maxParallel - now.joining) };
  }
  const state = deploymentStateOf(deployment, group.name);
  const isUnpromoted = state !== undefined && isCanarying(state);
  const isRunning = isDeploymentActive(deployment) && deployment.status !== "paused";
  if (isUnpromoted && isDeploymentActive(deployment))
    return {
      ...held,
      canaries: state.desiredCanaries,
      mayStartCanaries: isRunning,
      baseline: baselineOf(store, job, state),
    };
  if (deployment.status === "successful") return { ...unlimited, replaceable: maxParallel };
  // A failed deployment must not replace old allocations. If none are left, the group may still grow.
  if (!isRunning)
    return { ...held, mayGrow: deployment.status !== "paused" && now.outdated.length === 0 && !isUnpromoted };
  return { ...unlimited, replaceable: Math.max(0, maxParallel - undecided(store, rollout, now.here) - now.joining) };
}

/**
 * The number of new allocations that are not healthy yet or do not work now. It is infinite if one is unhealthy, which
 * halts the rollout.
 */
export function undecided({ allocations }: Store, { number, relapses }: Rollout, here: readonly number[]): number {
  let count = 0;
  for (const slot of here) {
    if (allocations.columns.deployment.get(slot) !== number) continue;
    const health = allocations.healthAt(slot);
    if (health === "unhealthy") return Infinity;
    if (health === "undecided" || relapses.has(slot)) count++;
  }
  return count;
}

/** The numbers of allocations and of canaries that a deployment needs in a group. */
export interface GroupTarget {
  readonly group: string;
  readonly desiredTotal: number;
  readonly desiredCanaries: number;
  readonly baseline?: Baseline | undefined;
}

/**
 * Returns the targets that differ from those of a running deployment, because nodes of a system job have come or gone.
 * The target of a group is at least 1. Otherwise a version that has lost all its nodes would succeed and become stable.
 */
export function changedTargets(deployment: Deployment | undefined, targets: readonly GroupTarget[]): GroupTarget[] {
  if (!deployment || !isDeploymentActive(deployment)) return [];
  return targets.flatMap(({ group, ...wanted }) => {
    const state = deploymentStateOf(deployment, group);
    if (!state) return [];
    const desiredTotal = Math.max(1, wanted.desiredTotal);
    const desiredCanaries = wanted.desiredCanaries || state.desiredCanaries;
    const isSame = desiredTotal === state.desiredTotal && desiredCanaries === state.desiredCanaries;
    return isSame ? [] : [{ group, desiredTotal, desiredCanaries }];
  });
}

/** Creates the deployment of a job version for the groups that have a target. */
export function newDeployment(job: Job, id: string, priority: number, targets: readonly GroupTarget[]): Deployment {
  const groups = new Map((job.taskGroups ?? []).map((group) => [group.name, group]));
  const states = targets.map((target) => [target.group, stateFor(groups.get(target.group), target)] as const);
  return empty(Deployment, {
    id,
    namespace: job.namespace,
    jobId: job.id,
    jobVersion: job.version,
    jobModifyIndex: job.modifyIndex,
    jobSpecModifyIndex: job.jobModifyIndex,
    jobCreateIndex: job.createIndex,
    taskGroups: Object.fromEntries(states),
    status: "running",
    statusDescription: runningDescription(Object.fromEntries(states)),
    evalPriority: priority,
  });
}

function stateFor(
  group: TaskGroup | undefined,
  { desiredTotal, desiredCanaries, baseline }: GroupTarget,
): DeploymentState {
  const update = group?.update;
  return empty(DeploymentState, {
    autoRevert: Boolean(update?.autoRevert || update?.progressive),
    autoPromote: update?.autoPromote ?? false,
    progressDeadlineNs: update?.progressDeadlineNs ?? 0,
    desiredCanaries,
    desiredTotal,
    ...(group && baseline && progressiveStart(group, baseline)),
  });
}

function progressiveStart(group: TaskGroup, { job, count }: Baseline): Partial<DeploymentState> {
  const block = group.update?.progressive;
  const progressive = empty(ProgressiveState, {
    service: progressiveServiceOf(group, block?.service ?? "")?.name ?? "",
    baselineVersion: job.version,
    phase: "preparing",
    steps: (block?.steps ?? []).map((percent) => empty(ProgressiveStep, { percent })),
  });
  return { autoPromote: true, desiredBaselines: count, progressive };
}

/** Returns the status description of a running deployment, which says whether canaries must be promoted first. */
export function runningDescription(groups: Deployment["taskGroups"]): string {
  const traffic = trafficDescription(groups);
  if (traffic !== undefined) return traffic;
  const waiting = Object.values(groups ?? {}).filter(isCanarying);
  if (waiting.length === 0) return "Deployment is running";
  const isAutomatic = waiting.every((state) => state.autoPromote);
  return isAutomatic
    ? "Deployment is running pending automatic promotion"
    : "Deployment is running but requires manual promotion";
}
