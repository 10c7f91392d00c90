import {
  type Deployment,
  type DeploymentState,
  hasPassedSteps,
  hasTrialInstances,
  isCanarying,
  isDeploymentActive,
  isReserved,
  type ProgressiveState,
  progressiveStatesOf,
} from "#core/model";
import { hasSameSpec, isBroken, nextAttemptAt, relapsesOf, type Store } from "#core/store";
import { currentCanaries, lacksCanaries } from "./promotion.ts";

/** The next thing that should happen to a deployment. */
export type Step =
  /** Nothing happens until the deployment's allocations change or `untilMs` is reached. */
  | { readonly kind: "wait"; readonly untilMs: number | undefined }
  | { readonly kind: "promote" }
  | { readonly kind: "succeed" }
  /** The deployment has failed, but the traffic of its canaries must move back before it ends. */
  | { readonly kind: "withdraw"; readonly reason: string }
  | { readonly kind: "fail"; readonly reason: string };

/**
 * The progress of one group. The progress deadline applies to `needs progress`. A promotion may take as long as
 * the operator likes, and `awaits stops` ends when the next evaluation stops the old allocations that promoted canaries
 * have replaced. A group that `moves traffic` has deadlines of its own.
 */
type Progress = "needs progress" | "awaits promotion" | "moves traffic" | "awaits stops" | "complete";

interface GroupProgress {
  readonly name: string;
  readonly state: DeploymentState;
  readonly progress: Progress;
}

/** The interval at which canaries on silent nodes are checked. A node may return without changing an allocation. */
const LOOK_AGAIN_MS = 5000;
const WAIT: Step = { kind: "wait", untilMs: undefined };

/** Decides the next step. A deadline before `deadlinesFromMs` is postponed to that time. */
export function nextStep(store: Store, deployment: Deployment, nowMs: number, deadlinesFromMs = 0): Step {
  const splits = progressiveStatesOf(deployment);
  const failure = splits.find((split) => split.failure !== "")?.failure;
  if (failure !== undefined && isDeploymentActive(deployment))
    return splits.every(({ phase }) => phase === "ended") ? { kind: "fail", reason: failure } : WAIT;
  if (deployment.status !== "running" || isReserved(deployment)) return WAIT;
  const groups = Object.entries(deployment.taskGroups ?? {}).map(([name, state]) => ({
    name,
    state,
    progress: progressOf(store, deployment, name, state),
  }));
  if (hasHopelessGroup(store, deployment)) return endingFor(splits, "unhealthy allocations");
  const deadlines = groups
    .filter(({ state, progress }) => progress === "needs progress" && state.requireProgressByMs > 0)
    .map(({ state }) => state.requireProgressByMs);
  const due = dueStep(groups, splits);
  const readyMs = due ? recoveryMs(store, deployment, due.groups, nowMs) : Infinity;
  if (due && readyMs <= nowMs) return { kind: due.kind };
  // The latest deadline applies, because a group that has waited for the others may be long past its own.
  const latestMs = Math.max(...groups.map(({ state }) => state.requireProgressByMs));
  if (due && latestMs > 0) deadlines.push(latestMs);
  const deadlineMs = Math.max(deadlinesFromMs, Math.min(...deadlines));
  if (deadlineMs <= nowMs) return endingFor(splits, "progress deadline");
  const untilMs = Math.min(deadlineMs, readyMs);
  return untilMs === Infinity ? WAIT : { kind: "wait", untilMs };
}

/** Returns the step for which enough allocations have become healthy, and the groups that must still work for it. */
function dueStep(
  groups: readonly GroupProgress[],
  splits: readonly ProgressiveState[],
): { readonly kind: "succeed" | "promote"; readonly groups: readonly GroupProgress[] } | undefined {
  // The canaries of a progressive deployment are judged by their callers.
  if (groups.every(({ progress }) => progress === "complete"))
    return { kind: "succeed", groups: groups.filter(({ state }) => !isCanarying(state)) };
  const canaries = groups.filter(({ state }) => isCanarying(state) && !state.progressive);
  const isReady = canaries.every(({ state, progress }) => state.autoPromote && progress === "awaits promotion");
  return canaries.length > 0 && isReady && splits.every(hasPassedSteps)
    ? { kind: "promote", groups: canaries }
    : undefined;
}

/** Returns the earliest time from which all new allocations of these groups work. It is infinite while one is down. */
function recoveryMs(store: Store, deployment: Deployment, groups: readonly GroupProgress[], nowMs: number): number {
  const names = new Set(groups.map(({ name }) => name));
  const isLacking = groups.some(({ state }) => isCanarying(state) && lacksCanaries(store, state));
  let latestMs = isLacking ? nowMs + LOOK_AGAIN_MS : 0;
  for (const [slot, fromMs] of relapsesOf(store, deployment, nowMs))
    if (names.has(store.allocations.groupAt(slot))) latestMs = Math.max(latestMs, fromMs);
  return latestMs;
}

function endingFor(splits: readonly ProgressiveState[], reason: string): Step {
  const hasTraffic = splits.some(
    ({ canaryPercent, phase }) => canaryPercent > 0 && phase !== "retiring" && phase !== "ended",
  );
  return hasTraffic ? { kind: "withdraw", reason } : { kind: "fail", reason: `Failed due to ${reason}` };
}

function progressOf(store: Store, deployment: Deployment, group: string, state: DeploymentState): Progress {
  const { namespace, jobId } = deployment;
  if (state.progressive && state.progressive.phase !== "ended")
    return trafficProgress(deployment, state, state.progressive);
  if (isCanarying(state))
    return currentCanaries(store, state).length >= state.desiredCanaries ? "awaits promotion" : "needs progress";
  if (state.healthyAllocs < state.desiredTotal) return "needs progress";
  // A system job has no stops to wait for: its canaries replace old allocations directly, and the old allocations on
  // ineligible nodes keep running.
  if (store.job(namespace, jobId)?.type === "system") return "complete";
  const counts = store.allocations.countsOf(namespace, jobId)?.groups.get(group);
  // The deployment does not wait for allocations on disconnected nodes. Their replacements are counted instead.
  const reachable = counts ? counts.live - counts.of("run", "unknown") : 0;
  return reachable <= state.desiredTotal ? "complete" : "awaits stops";
}

/**
 * A region whose canaries have passed is complete without promoting them. It keeps the old allocations until the other
 * regions are complete too, so that their failure can move its traffic back at once.
 */
function trafficProgress({ isMultiregion }: Deployment, state: DeploymentState, { phase }: ProgressiveState): Progress {
  if (!hasTrialInstances(state)) return "needs progress";
  return isMultiregion && phase === "passed" ? "complete" : "moves traffic";
}

/**
 * Whether a group has an unhealthy allocation that will not be replaced, because no reschedule attempt is left. If the
 * group has no progress deadline, any unhealthy allocation is enough, because nothing else would ever end the
 * deployment.
 */
function hasHopelessGroup(store: Store, { id, namespace, jobId, taskGroups }: Deployment): boolean {
  // The canaries of a progressive deployment must lose their traffic before it fails.
  const isTroubled = (state: DeploymentState): boolean =>
    state.unhealthyAllocs > 0 && (!state.progressive || state.promoted);
  const troubled = new Map(Object.entries(taskGroups ?? {}).filter(([, state]) => isTroubled(state)));
  if (troubled.size === 0) return false;
  if ([...troubled.values()].some((state) => state.progressDeadlineNs === 0)) return true;
  const { allocations } = store;
  const number = allocations.deployments.find(id);
  return allocations
    .ofJob(namespace, jobId)
    .some(
      (slot) =>
        allocations.columns.deployment.get(slot) === number &&
        allocations.healthAt(slot) === "unhealthy" &&
        isBroken(store, slot) &&
        nextAttemptAt(store, slot) === undefined,
    );
}

export interface Failing {
  readonly statusDescription: string;
  /** The version of the job that should run again, or null. */
  readonly revertTo: number | null;
}

/**
 * Describes why a deployment fails and what happens to its job: with `auto_revert`, the job returns to its latest
 * stable version.
 */
export function failing(store: Store, deployment: Deployment, reason: string): Failing {
  const { namespace, jobId, jobVersion, jobCreateIndex } = deployment;
  const reverts = Object.values(deployment.taskGroups ?? {}).some((state) => state.autoRevert);
  if (!reverts) return { statusDescription: reason, revertTo: null };
  const stable = store
    .versionsOf(namespace, jobId)
    .find((job) => job.stable && job.createIndex === jobCreateIndex && job.version !== jobVersion && !job.stop);
  if (!stable) return { statusDescription: `${reason} - no stable job version to auto revert to`, revertTo: null };
  const current = store.job(namespace, jobId);
  const { version } = stable;
  if (current && hasSameSpec(current, stable)) {
    const text = `not rolling back to stable job version ${version} as current job has same specification`;
    return { statusDescription: `${reason} - ${text}`, revertTo: null };
  }
  return { statusDescription: `${reason} - rolling back to job version ${version}`, revertTo: version };
}
