import { assert } from "#core/base";
import type { Buggify, Random } from "#core/base";
import type { HardState } from "./effect.ts";
import type { Entry, ServerId } from "./entry.ts";
import type { SnapshotDescription } from "./message.ts";

/** The timeouts of a cluster. All servers should use the same ones. */
export interface Timing {
  /**
   * The election timeout, called T in the thesis. A server that hears no leader for a random time between T and 1.5 T
   * campaigns, and a leader without a quorum for T steps down.
   */
  readonly electionMs: number;
  readonly heartbeatMs: number;
}

/**
 * Returns an election timeout of 500 ms and a heartbeat interval of 100 ms, each multiplied by `raft_multiplier` (1 to
 * 10).
 */
export function timingOf(multiplier: number): Timing {
  assert(Number.isFinite(multiplier) && multiplier >= 1 && multiplier <= 10, "raft_multiplier is between 1 and 10");
  return { electionMs: 500 * multiplier, heartbeatMs: 100 * multiplier };
}

export interface RaftOptions {
  readonly id: ServerId;
  readonly timing: Timing;
  readonly random: Random;
  /**
   * The number of entries that stay in the log although a snapshot contains them, so that a server that lags a little
   * needs no snapshot.
   */
  readonly trailingEntries: number;
  /**
   * The memory limit for applied entries that every follower already has. They are kept because the followers of a new
   * leader may lag a little.
   */
  readonly appliedBytesMax: number;
  /**
   * The memory limit for applied entries that some follower still lacks. If they take more, that follower gets a
   * snapshot instead.
   */
  readonly heldBytesMax: number;
  /** The maximum total size of the entries in one append. Only fast followers get appends above 256 KiB. */
  readonly appendBytesMax: number;
  /** The maximum number of entries that are proposed and not yet committed. Further proposals are refused. */
  readonly uncommittedEntriesMax: number;
  readonly uncommittedBytesMax: number;
  /** The maximum number of reads that wait for their answer. Further reads are refused. */
  readonly readsMax: number;
  /**
   * The limits for the number of appends in flight to one follower: the minimum applies on a LAN, the maximum on a
   * connection with high latency.
   */
  readonly inflightMin: number;
  readonly inflightMax: number;
  readonly snapshotChunkBytes: number;
  /**
   * Is called when a message is dropped because no correct server can have sent it. Simulations leave this out, so that
   * such a message fails an assertion.
   */
  readonly reportImpossible?: (from: ServerId, reason: string) => void;
  /** Lets a simulation force rare code paths. It is absent in production. */
  readonly buggify?: Buggify;
}

export const defaultLimits = {
  trailingEntries: 10_240,
  appliedBytesMax: 64 * 1024 * 1024,
  heldBytesMax: 512 * 1024 * 1024,
  appendBytesMax: 1024 * 1024,
  uncommittedEntriesMax: 65_536,
  uncommittedBytesMax: 64 * 1024 * 1024,
  readsMax: 65_536,
  inflightMin: 2,
  inflightMax: 16,
  snapshotChunkBytes: 256 * 1024,
} as const;

/** The state that was found on disk at the start. */
export interface RecoveredState {
  readonly hardState: HardState;
  /** The snapshot that the state machine was restored from. */
  readonly snapshot: SnapshotDescription | undefined;
  /** The log, without gaps. Entries that the snapshot already contains are skipped. */
  readonly entries: readonly Entry[];
}

export const emptyHardState: HardState = { term: 0, vote: undefined, mustReach: 0 };
