import type { Deployment } from "./deployment.ts";
import type { Job } from "./job.ts";

/** Whether two jobs with the same id are the same version. The number is not enough, because it restarts after a purge. */
export function isSameVersion(one: Job, other: Job): boolean {
  return one.version === other.version && one.createIndex === other.createIndex;
}

/** Whether a deployment rolls out this version of its job. */
export function isDeploymentOf({ jobVersion, jobCreateIndex }: Deployment, job: Job): boolean {
  return jobVersion === job.version && jobCreateIndex === job.createIndex;
}
