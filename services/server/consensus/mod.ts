/**
 * Drives Raft: carries out the effects that `core/raft` returns, applies committed entries to the state, writes
 * commands as log entries and answers their callers. Every write to a region's state goes through this module.
 */
export { Consensus, type Machine } from "./consensus.ts";
export type { Written } from "./proposals.ts";
export { restoreNewest, snapshotPieces } from "./snapshot-format.ts";
export { Replication } from "./replication.ts";
