/**
 * Decides how a deployment with a `progressive` block moves traffic. On the leader, a `Progression` runs a canary of
 * `core/canary` together with the instances that it needs. On the nodes of callers, `withSplit` applies its shares to
 * the discovery chain of either mesh, and a `RequestMeter` counts the requests.
 */
export { mayCall, reportPauseMs } from "./callers.ts";
export { RequestMeter } from "./counts.ts";
export { Progression, type ProgressiveCommand } from "./progression.ts";
export { emptySplitFacts, type SplitFacts, trialDeploymentsOf, withSplit } from "./split-chain.ts";
