/** The common part of the drivers whose tasks the supervisor of the node holds. It can also start plain processes. */
export { binaryCandidates, makeExecutable } from "./binary.ts";
export { launchFailure, type RunPlan, SupervisedDriver } from "./driver.ts";
