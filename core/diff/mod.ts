/** Compares two versions of a job, and shows the differences and their effect on the allocations. */
export { jobDiff } from "./job-diff.ts";
export { type Paint, renderJobDiff } from "./render.ts";
export { unifiedDiff } from "./line-diff.ts";
