/** Moves traffic between the versions of a service, by hand or as a canary. */
export { SystemCheckRunner } from "./canary/check-runner.ts";
export { CanaryController, type CanaryEnd, type CanaryView, type CanaryWatcher } from "./canary/controller.ts";
export { explainCanary, type Explanation } from "./canary/explain.ts";
export { queryPrometheus } from "./canary/probe-http.ts";
export { readCallers } from "./canary/readings.ts";
export { CanaryRecord, commandOf } from "./canary/record.ts";
export { checkSecrets } from "./canary/secrets.ts";
export { ShareWriter } from "./canary/shares.ts";
export { SideRoutes } from "./canary/side-routes.ts";
export { checkTrust, trustedWebhooks } from "./canary/trust.ts";
export { Webhooks } from "./canary/webhooks.ts";
export { callersOf, type CallerState, hasShares } from "./split/callers.ts";
export { checkNoCanary, endCanary } from "./split/canary-guard.ts";
export { clearSplit, split } from "./split/split.ts";
