import type { Deployment } from "./deployment.ts";
import type { Job } from "./job.ts";

/**
 * Whether two jobs with the same id are the same version. The version number alone is not enough, because it starts
 * again at 0 after the job is purged.
 */
export function isSameVersion(one: Job, other: Job): boolean {
  return one.version === other.version && one.createIndex === other.createIndex;
}

/** Whether a deployment rolls out this version of its job. */
export function isDeploymentOf({ jobVersion, jobCreateIndex }: Deployment, job: Job): boolean {
  return jobVersion === job.version && jobCreateIndex === job.createIndex;
}
