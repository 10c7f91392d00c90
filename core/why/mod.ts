/**
 * Explains why a job is not fully running: what it waits for, and what keeps each node from taking its allocations. The
 * explanations use the scheduler's own rules.
 */
export { findAttention, type Viewer } from "./attention.ts";
export { explainJob, explainPlan, type ExplainScope } from "./explain.ts";
