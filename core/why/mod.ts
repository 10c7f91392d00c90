/**
 * Answers why a job does not run completely: what it waits for, and what keeps each node from taking its allocations.
 * The rules are those of the scheduler.
 */
export { explainJob, explainPlan, type ExplainScope } from "./explain.ts";
