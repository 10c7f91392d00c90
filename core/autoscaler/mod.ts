/**
 * Reads the `policy` of a group's `scaling` block, and decides which count the group should have. The caller passes in
 * the time and the measurements. docs/autoscaling.md explains the rules.
 */
export type { AutoscalerSettings, ScalingCheck, ScalingPlan, QueueQuery, Strategy, UsageQuery } from "./plan.ts";
export { defaultSettings } from "./plan.ts";
export { policyErrors, policyWarnings, readPolicy, type Standing } from "./policy.ts";
export { type ScalingDecision, Scaler, type Situation } from "./scaler.ts";
export type { Measurement } from "./strategies.ts";
