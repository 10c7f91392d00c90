import type { Configuration } from "./configuration.ts";
import type { ServerId } from "./entry.ts";
import type { EntryRun } from "./entry-run.ts";

interface Envelope {
  readonly from: ServerId;
  readonly to: ServerId;
  readonly term: number;
}

/**
 * RequestVote (paper §5.2, §5.4.1). With `preVote` it only asks whether an election could succeed (thesis §9.6), and
 * `term` is the term that the candidate would take. With `transfer`, a server grants the vote even if it hears a
 * leader.
 */
export interface VoteRequest extends Envelope {
  readonly type: "vote-request";
  readonly preVote: boolean;
  /** Distinguishes the answers to this campaign from those to an earlier campaign in the same term. */
  readonly round: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly transfer: boolean;
}

/**
 * If a pre-vote is granted, `term` is the term that was asked for. Otherwise it is the term of the answering server.
 */
export interface VoteResponse extends Envelope {
  readonly type: "vote-response";
  readonly preVote: boolean;
  readonly round: number;
  readonly granted: boolean;
}

/** AppendEntries, with entries or as a probe (paper §5.3). Heartbeats are separate messages. */
export interface AppendRequest extends Envelope {
  readonly type: "append-request";
  /** The number of this append among those to one follower in a term. It lets the leader recognize a stale refusal. */
  readonly sequence: number;
  readonly previousIndex: number;
  readonly previousTerm: number;
  readonly runs: readonly EntryRun[];
  readonly commit: number;
}

export interface AppendResponse extends Envelope {
  readonly type: "append-response";
  readonly sequence: number;
  readonly accepted: boolean;
  /**
   * If accepted, the last index that this request has shown to match the leader's log. If refused, the highest index
   * worth trying next.
   */
  readonly matchIndex: number;
  /** If refused, the term at `matchIndex`. It lets the leader skip whole terms (paper §5.3, end). */
  readonly hintTerm: number;
}

/**
 * Sent at every heartbeat interval, no matter whether there are entries to send. The follower echoes `round`, which
 * lets the leader confirm linearizable reads (see `ReadRounds`).
 */
export interface Heartbeat extends Envelope {
  readonly type: "heartbeat";
  readonly commit: number;
  readonly round: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: "heartbeat-response";
  readonly round: number;
}

/**
 * One piece of a snapshot (InstallSnapshot, paper §7): `snapshot.id` names the file, `snapshot.hash` its content, and
 * `offset` is the position of `data` in it.
 */
export interface SnapshotChunk extends Envelope {
  readonly type: "snapshot-chunk";
  readonly snapshot: SnapshotDescription;
  readonly offset: number;
  readonly data: Uint8Array;
}

/**
 * `nextOffset` is the number of bytes that the follower has of this snapshot. `installed` means that it no longer needs
 * the snapshot.
 */
export interface SnapshotResponse extends Envelope {
  readonly type: "snapshot-response";
  readonly snapshotId: string;
  readonly nextOffset: number;
  readonly installed: boolean;
}

/** Asks the receiver to start an election at once (thesis §3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: "timeout-now";
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | SnapshotChunk
  | SnapshotResponse
  | TimeoutNow;

/** A durable copy of the state machine that includes all entries through `index`. */
export interface SnapshotDescription {
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  readonly bytes: number;
  /** The hash of the content, in the format of the snapshot store. Raft only compares hashes and never computes one. */
  readonly hash: string;
}
