import { shortId } from "#core/base";
import {
  type Deployment,
  type DeploymentState,
  deploymentFailureText,
  deploymentStateOf,
  isCanarying,
  isDeploymentOf,
  isSameVersion,
  JobWait,
  type TaskGroup,
} from "#core/model";
import { empty } from "#core/schema";
import { isBroken, isCanaryMissed, relapsesOf } from "#core/store";
import { allocationsText, jobCommand, type Situation } from "./situation.ts";

/** Explains what the rollout of the current version of the job waits for. */
export function deploymentWaits(situation: Situation): JobWait[] {
  const { store, job } = situation;
  const latest = store.latestDeployment(job.namespace, job.id);
  if (!latest || !isDeploymentOf(latest, job)) return [];
  const id = shortId(latest.id);
  const wait = (message: string, remedy: string): JobWait[] => [
    empty(JobWait, { kind: "deployment", message: `Deployment ${id} ${message}`, remedy }),
  ];
  switch (latest.status) {
    case "successful":
    case "cancelled":
      return [];
    case "blocked":
    case "unblocking":
      return situation.groups.flatMap(({ name }) => {
        const state = deploymentStateOf(latest, name);
        const hasLostCanary = state?.progressive && isCanarying(state) && state.healthyAllocs < state.desiredCanaries;
        return hasLostCanary ? canaryWait(situation, latest, state, name) : [];
      });
    case "failed":
      if (!isIncomplete(situation)) return [];
      return wait(
        `of version ${latest.jobVersion} has failed: ${deploymentFailureText(latest)}.`,
        `Change the job, or return to an earlier version with ${jobCommand("job revert", job, " VERSION")}.`,
      );
    case "paused":
      return wait("is paused.", `Continue it with \`drover deployment resume ${id}\`.`);
    default:
      return situation.groups.flatMap((group) => groupWait(situation, latest, group) ?? []);
  }
}

/** Whether a failed deployment has left the job with missing, outdated or broken allocations. */
function isIncomplete(situation: Situation): boolean {
  const { store, groups, slots } = situation;
  const live = slots.filter((slot) => store.allocations.isLiveAt(slot)).length;
  const wanted = groups.reduce((sum, { count }) => sum + count, 0);
  return live < wanted || slots.some((slot) => isOutdated(situation, slot) || isBroken(store, slot));
}

/** Whether an allocation runs an earlier version of the job, and the scheduler would not stop or update it now. */
function isOutdated({ store: { allocations }, job, changing }: Situation, slot: number): boolean {
  const isCurrent = isSameVersion(allocations.jobAt(slot), job);
  return !isCurrent && allocations.isLiveAt(slot) && !changing.has(slot);
}

function groupWait(
  situation: Situation,
  deployment: Deployment,
  { name: group, update }: TaskGroup,
): JobWait | undefined {
  const state = deploymentStateOf(deployment, group);
  if (!state) return undefined;
  if (isCanarying(state)) return canaryWait(situation, deployment, state, group);
  const outdated = (situation.slotsOfGroup.get(group) ?? []).filter((slot) => isOutdated(situation, slot));
  if (outdated.length === 0) return undefined;
  const max = update?.maxParallel ?? 1;
  const wait = outdated.length === 1 ? "waits for its turn" : "wait for their turn";
  const message = `${allocationsText(outdated.length)} of group ${JSON.stringify(group)} ${wait}: max_parallel = ${max}.`;
  const stagger = situation.job.type === "system" ? " and `stagger` has passed" : "";
  const remedy = `The next ones are replaced when the new allocations are healthy${stagger}. Follow that with \`drover deployment status ${shortId(deployment.id)}\`.`;
  return empty(JobWait, { kind: "max-parallel", group, message, remedy });
}

function canaryWait(
  { store, job, nowMs }: Situation,
  deployment: Deployment,
  state: DeploymentState,
  group: string,
): JobWait {
  const { healthyAllocs, placedCanaries, desiredCanaries, autoPromote } = state;
  const { allocations } = store;
  const relapses = relapsesOf(store, deployment, nowMs);
  const down = (placedCanaries ?? []).filter((id) => {
    const slot = allocations.slotOf(id);
    if (slot === undefined || !allocations.isLiveAt(slot) || allocations.columns.isReplaced.get(slot) === 1)
      return false;
    return relapses.has(slot) || (allocations.healthAt(slot) === "healthy" && isCanaryMissed(store, slot));
  });
  const healthy = healthyAllocs - down.length;
  const name = JSON.stringify(group);
  if (healthy < desiredCanaries) {
    const message = `Group ${name} waits for its canaries: ${healthy} of ${desiredCanaries} are healthy.`;
    const remedy = "The rollout continues when all of them are healthy.";
    return empty(JobWait, { kind: "canaries", group, message, remedy });
  }
  if (state.progressive) {
    const { canaryPercent, service, phase } = state.progressive;
    const message = `The canaries of group ${name} get ${canaryPercent} % of the traffic of ${service} (${phase}).`;
    const remedy = state.progressive.message;
    return empty(JobWait, { kind: "canaries", group, message, remedy });
  }
  const message = `The canaries of group ${name} are healthy and wait for their promotion.`;
  const remedy = autoPromote
    ? "The servers promote them in a moment."
    : `Promote them with ${jobCommand("job promote", job)}.`;
  return empty(JobWait, { kind: "promotion", group, message, remedy });
}
