/**
 * The common part of the drivers whose tasks run under the node's supervisor. It includes the code for running a task
 * as a plain process.
 */
export { binaryCandidates, makeExecutable } from "./binary.ts";
export { launchFailure, listenerOf, outputRules, type RunPlan, SupervisedDriver } from "./driver.ts";
