/** Finds the other servers of the region through gossip, founds a cluster with them, and runs autopilot. */
export { ClusterFile } from "./cluster-file.ts";
export { GossipPool, type GossipPort } from "./gossip-pool.ts";
export { Membership } from "./membership.ts";
export type { MembershipOptions } from "./ports.ts";
export { checkNoTwin } from "./twin.ts";
