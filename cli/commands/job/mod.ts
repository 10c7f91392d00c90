/** The helpers that other commands share with the job commands, and the commands that the job file tests run. */
export {
  actionFlags,
  actOnDeployment,
  type DeploymentAction,
  groupFlag,
  promotionBody,
} from "./act-on-deployment.ts";
export { findJob, findJobToChange, jobTable } from "./find.ts";
export { followDeployment } from "./follow-deployment.ts";
export { regionsText } from "./follow-rollout.ts";
export { monitorEvaluation } from "./monitor.ts";
export { command as runJobPlan } from "./plan.ts";
export { command as runJob } from "./run.ts";
export { explainWaiting } from "./placement-failure.ts";
export { runStatus } from "./status.ts";
export { showObstacles } from "./why-hint.ts";
export { jobFileFlags, type ReadJob, readJob } from "./job-file.ts";
export { located } from "./policies.ts";
