import { type Deployment, isDeploymentActive, progressiveStatesOf } from "#core/model";
import type { Applying } from "./outcome.ts";

export const SUPERSEDED = "Cancelled due to newer version of job";
export const STOPPED = "Cancelled because job is stopped";
export const PENDING = {
  status: "pending",
  statusDescription: "Deployment is pending, waiting for peer region",
} as const;

/** Writes a deployment with the index and the time of the current log entry. */
export function putDeployment({ store, index, timeMs }: Applying, wanted: Deployment): void {
  const deployment = withVerdict(wanted);
  const taskGroups = isDeploymentActive(deployment) ? deployment.taskGroups : withoutSplits(deployment);
  store.putDeployment({ ...deployment, taskGroups, modifyIndex: index, modifyTimeMs: timeMs });
}

/** A version that is losing its traffic has failed, even if it is cancelled now. Other regions must not promote it. */
function withVerdict(deployment: Deployment): Deployment {
  if (deployment.status !== "cancelled") return deployment;
  const failure = progressiveStatesOf(deployment).find((state) => state.failure !== "")?.failure;
  if (failure === undefined) return deployment;
  const statusDescription = `${failure} - not rolling back because the job was stopped or changed`;
  return { ...deployment, status: "failed", statusDescription };
}

/** Ends the traffic splits of a deployment that is over. They must end no matter why the deployment has ended. */
function withoutSplits(deployment: Deployment): Deployment["taskGroups"] {
  if (progressiveStatesOf(deployment).length === 0) return deployment.taskGroups;
  const states = Object.entries(deployment.taskGroups ?? {}).map(([name, state]) => {
    const { progressive: before, promoted } = state;
    if (!before) return [name, state] as const;
    const cut = before.phase !== "ended" && { message: deployment.statusDescription, acknowledged: 0, callers: 0 };
    const ended = { phase: "ended", canaryPercent: promoted ? 100 : 0, checkpoint: "" } as const;
    return [name, { ...state, progressive: { ...before, ...cut, ...ended } }] as const;
  });
  return Object.fromEntries(states);
}

/** Ends the deployment of a job that has changed or was stopped. */
export function cancelDeployment(
  applying: Applying,
  namespace: string,
  jobId: string,
  statusDescription: string,
): void {
  const latest = applying.store.latestDeployment(namespace, jobId);
  if (latest && isDeploymentActive(latest))
    putDeployment(applying, { ...latest, status: "cancelled", statusDescription });
}
