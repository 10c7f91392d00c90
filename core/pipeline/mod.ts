/**
 * Makes the decisions around the scheduler: which evaluation comes next (the broker), which ones wait for room, whether
 * a plan still fits, which nodes have missed their heartbeats, what is garbage, and when periodic jobs are launched.
 */
export { BlockedEvaluations } from "./blocked.ts";
export { Broker, type Delivery } from "./broker.ts";
export { findGarbage, type Garbage, type GarbageRules } from "./garbage.ts";
export { Heartbeats, heartbeatTtlMs } from "./heartbeats.ts";
export { Launches } from "./launches.ts";
export { checkPlan, checkPlanInSteps, type PlanVerdict } from "./plan-check.ts";
export { planEntries } from "./plan-entries.ts";
export { type Silence, silenceOf } from "./silent-node.ts";
export { type RoomGain, roomGainOf, roomGainOfAll } from "./room.ts";
