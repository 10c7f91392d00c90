/**
 * Decides what happens to the rollout of a new job version: whether it is complete, must be promoted, or has failed,
 * and which version the job returns to. The caller passes in the time, and everything else is read from the state, so
 * any server that becomes the leader can continue a rollout.
 */
export { continuingEvaluations, deploymentEvaluation } from "./continuing.ts";
export { failing, nextStep } from "./next-step.ts";
export { DeploymentWatcher, GRACE_MS } from "./watcher.ts";
export { checkPromotion } from "./promotion.ts";
