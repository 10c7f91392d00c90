/**
 * Sample objects, and regions that run in memory. They are apart from `test/support` because they load most of the
 * server, which tests of real processes do not need.
 */
export { applyAll, type LogBook, logBook } from "./log-book.ts";
export { attachQuota, putQuota, sizedJob } from "./quotas.ts";
export { PlanFault, planFaults } from "./plan-checker.ts";
export { type RegionBook, regionBook } from "./region-book.ts";
export { type Fate, RolloutWorld } from "./rollout-world.ts";
export { ManualLeader } from "./manual-leader.ts";
export { sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "./samples.ts";
export { judge } from "./rbac-judge.ts";
export { NativeRegion, sampleSidecar } from "./native-region.ts";
export { deviceRequest, nodeWithDevices, sampleGpus } from "./devices.ts";
export { disconnect, FragileRegion, onFirst, steps } from "./fragile-region.ts";
export { taskReport } from "./task-reports.ts";
