import { type Deployment, isDeploymentActive } from "#core/model";
import type { Applying } from "./outcome.ts";

export const SUPERSEDED = "Cancelled due to newer version of job";
export const STOPPED = "Cancelled because job is stopped";
export const PENDING = {
  status: "pending",
  statusDescription: "Deployment is pending, waiting for peer region",
} as const;

/** Writes a deployment with the index and the time of the current log entry. */
export function putDeployment({ store, index, timeMs }: Applying, deployment: Deployment): void {
  store.putDeployment({ ...deployment, modifyIndex: index, modifyTimeMs: timeMs });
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
