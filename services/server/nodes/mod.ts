/**
 * Handles everything between nodes and servers: registrations, heartbeats, reports from nodes, and changes to their
 * allocations.
 */
export { type NodeChanged, NodeChanges } from "./changes.ts";
export { NodePools } from "./pools.ts";
export { type NodeLease, Nodes } from "./nodes.ts";
export { evaluationsAfter } from "./reports.ts";
export { DiskRelay } from "./disk-relay.ts";
