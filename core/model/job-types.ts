import type { Job } from "./job.ts";

/** Whether the tasks of a job run until their work is done. */
export function isBatchJob({ type }: Pick<Job, "type">): boolean {
  return type === "batch" || type === "sysbatch";
}

/** Whether a job has one instance of each group on every node that suits it. */
export function isSystemJob({ type }: Pick<Job, "type">): boolean {
  return type === "system" || type === "sysbatch";
}
