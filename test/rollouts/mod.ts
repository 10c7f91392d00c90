/**
 * Runs several regions in one process, for tests of rollouts across regions. Each has the real state machine, scheduler
 * and rollout service. Nodes, time and the network between the regions are simulated.
 */
export { RegionNetwork } from "./network.ts";
export { type JobShape, RegionsWorld } from "./world.ts";
