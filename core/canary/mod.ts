/**
 * Decides how a progressive canary moves a service's traffic from its stable version to a new version. In this module,
 * "canary" is the new version and "stable" the one before it; "callers" are the services whose Envoy proxies send
 * requests to either.
 *
 * `Canary` is the rollout: events and the current time go in, effects come out, and nothing is asynchronous.
 * `checkStep` judges a step from the requests, errors and latencies that the callers' proxies counted. Its verdict is
 * pass, fail or inconclusive, and only a pass lets the rollout go on.
 */
export { Canary } from "./canary.ts";
export { type CanaryCommand, type CanaryEffect, type CanaryEvent, type Notice } from "./exchange.ts";
export { type CanaryExtras, isReference } from "./extras.ts";
export {
  type CheckRun,
  type CheckSource,
  checkTimeoutMs,
  type CommandSource,
  type FurtherCheck,
  type Headers,
  type PrometheusSource,
  type WebSource,
} from "./further.ts";
export { type Forecast, forecastSteps } from "./forecast.ts";
export { type Bin, type Histogram, mergeHistograms, quantileOf, subtractHistogram } from "./histogram.ts";
export { planOfBlock, testersOfBlock } from "./job-plan.ts";
export { type NoticeKind, noticeKinds } from "./notices.ts";
export { type CheckOutcome, outcomeOfExit, outcomeOfSamples, outcomeOfStatus } from "./outcome.ts";
export { type CanaryPlan, checkCanaryPlan, defaultPlan } from "./plan.ts";
export { rankTest } from "./rank.ts";
export { errorBounds, expectedSamples, sequentialTest } from "./sequential.ts";
export { type CanaryState, type CanaryOutcome, parseState, startState } from "./state.ts";
export { parseTester, type Tester, testerMatch } from "./testers.ts";
export { checkStep, type Samples, samplesOf } from "./verdict.ts";
export { addTallies, type CallerReading, emptyTally, type Tally, type VersionReading, Window } from "./window.ts";
export { defaultWebhook, isWanted, retryDelayMs, type Webhook } from "./webhook.ts";
