/** What all drivers have in common whose tasks the supervisor of the node holds, and how they start plain processes. */
export { binaryCandidates, makeExecutable } from "./binary.ts";
export { launchFailure, type RunPlan, SupervisedDriver } from "./driver.ts";
