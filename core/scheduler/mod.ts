/**
 * Turns an evaluation into a plan: compares the allocations of a job with what the job asks for, finds the nodes that
 * can run the missing ones, chooses the best, and explains why others were not chosen.
 */
export { blockedEvaluation } from "./blocked.ts";
export { computedClassOf } from "./computed-class.ts";
export { constraintText, meets, TextSearch } from "./constraint.ts";
export { couldTake } from "./could-take.ts";
export type { BusyDevice, MissingDevice } from "./devices.ts";
export { type Obstacle, Prospects, type Shortage } from "./obstacles.ts";
export { allowsOversubscription, allowsCluster, allowsPool } from "./pool-settings.ts";
export { predecessorFinder } from "./predecessors.ts";
export { runningDescription } from "./rollout.ts";
export type { GroupPlacements, PlannedPlacement } from "./placements.ts";
export { type Decision, schedule, scheduleInSteps } from "./schedule.ts";
export { filterInSteps, withoutPauses } from "./steps.ts";
export type { Stop } from "./stops.ts";
export { evictablePriority, mayEvict } from "./victims.ts";
export { allowsAccess, type VolumeFault, VolumeNeeds } from "./volumes.ts";
export type { MissingNetwork } from "./networks.ts";
export { exceededQuota, pendingCharge, quotaEffects } from "./quota-charges.ts";
export { ANY_ENVOY } from "./feasibility.ts";
export { type CsiFault, csiFaultText, csiHolder, csiShortage } from "./csi.ts";
