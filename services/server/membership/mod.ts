/** Finds the servers of all regions through gossip, founds a cluster with those of this region, and runs autopilot. */
export { ClusterFile } from "./cluster-file.ts";
export { GossipPool, type GossipPort } from "./gossip-pool.ts";
export { Membership } from "./membership.ts";
export type { MembershipOptions } from "./ports.ts";
export { checkNoTwin } from "./twin.ts";
export { openPools } from "./wan.ts";
