/** Evaluates the scaling policies of groups on the leader, and changes their counts. */
export { Autoscaler, type ScalingStatuses, storedStatuses } from "./autoscaler.ts";
export type { AutoscalerPorts } from "./ports.ts";
