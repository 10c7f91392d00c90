/**
 * Takes evaluations from the broker, schedules them against the current state, and writes the plans that pass the plan
 * check.
 */
export { inTurns } from "./in-turns.ts";
export { PlanApplier, type PlanApplierPorts } from "./plan-applier.ts";
export { Schedulers } from "./schedulers.ts";
export { SliceQueue } from "./slice-queue.ts";
export { SchedulingLock } from "./scheduling-lock.ts";
export { Worker, type WorkerPorts } from "./worker.ts";
