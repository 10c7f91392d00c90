import type { ServerId } from "./entry.ts";
import type { EntryRun } from "./entry-run.ts";
import type { RequestId } from "./event.ts";
import type { Message, SnapshotDescription } from "./message.ts";

/** The state that must survive a crash in addition to the log (paper figure 2, "persistent state"). */
export interface HardState {
  readonly term: number;
  readonly vote: ServerId | undefined;
  /**
   * If this is above 0, the disk lost entries that this server had acknowledged, up to this index. The server neither
   * votes nor campaigns until a leader has replicated the log to it past that index.
   */
  readonly mustReach: number;
}

export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

/**
 * The state of the server when it produced the effect: its term, its last log index, and the number of its latest
 * `persist`.
 */
interface Stamp {
  readonly term: number;
  readonly index: number;
  readonly epoch: number;
}

/**
 * A write to the log on disk, to be carried out in this order: cut the log after `truncateAfter`, or, with `reset`,
 * start an empty log after a snapshot; append `runs`; store `hardState`. One `durable` event may confirm several
 * writes. `index` and `term` are those of the last entry after this write.
 */
export interface PersistEffect extends Stamp {
  readonly type: "persist";
  readonly hardState: HardState | undefined;
  readonly truncateAfter: number | undefined;
  readonly reset: { readonly index: number; readonly term: number } | undefined;
  readonly runs: readonly EntryRun[];
}

export interface SendEffect extends Stamp {
  readonly type: "send";
  readonly message: Message;
}

/** Committed entries in order. While the server runs, no entry appears twice. `index` is that of the last entry. */
export interface ApplyEffect extends Stamp {
  readonly type: "apply";
  readonly runs: readonly EntryRun[];
}

/** Asks the service to replace the state machine by this snapshot, which is durable and verified. */
export interface RestoreEffect extends Stamp {
  readonly type: "restore";
  readonly snapshot: SnapshotDescription;
}

export type RejectReason =
  | "not-leader"
  | "transferring"
  | "too-large"
  | "too-many"
  | "change-pending"
  | "term-not-established"
  | "invalid-change"
  | "unknown-server";

export type RequestOutcome =
  /** All commands of the batch are applied. The first has index `firstIndex`, and the others follow it. */
  | { readonly type: "committed"; readonly firstIndex: number; readonly lastIndex: number }
  /** A read at this index is linearizable. The entries up to it have already been handed out by `apply`. */
  | { readonly type: "readable"; readonly readIndex: number }
  | { readonly type: "transferred"; readonly to: ServerId | undefined }
  /** The request has had no effect and will have none. */
  | { readonly type: "rejected"; readonly reason: RejectReason; readonly leader: ServerId | undefined }
  /**
   * This server lost its leadership, or the time ran out. A proposal may still commit; a read must be asked again with
   * a new id.
   */
  | { readonly type: "unknown"; readonly leader: ServerId | undefined };

export interface ReplyEffect extends Stamp {
  readonly type: "reply";
  readonly id: RequestId;
  readonly outcome: RequestOutcome;
}

/**
 * Arms the only timer and replaces the previous one. With `afterInput`, the timer fires only after all input that has
 * already arrived has been processed: Node runs timers before sockets, and a late timer must not start an election
 * while a heartbeat is waiting to be read.
 */
export interface TimerEffect extends Stamp {
  readonly type: "timer";
  readonly atMs: number;
  readonly afterInput: boolean;
}

/**
 * Reports that the role, the term or the leader has changed. `established` is true once a leader has committed and
 * applied the first entry of its term.
 */
export interface RoleEffect extends Stamp {
  readonly type: "role";
  readonly role: Role;
  readonly leader: ServerId | undefined;
  readonly established: boolean;
}

/** A durable snapshot contains all entries before `before`, so the log on disk may drop them. */
export interface ReleaseEffect extends Stamp {
  readonly type: "release";
  readonly before: number;
}

/** Asks the service to read a piece of a snapshot file for a follower. The event `chunk-loaded` answers it. */
export interface LoadChunkEffect extends Stamp {
  readonly type: "load-chunk";
  readonly to: ServerId;
  readonly snapshotId: string;
  readonly offset: number;
  readonly length: number;
}

/**
 * Asks the service to append a piece to the temporary file of this snapshot, which `chunk-saved` answers. After the
 * last piece (`isLast`), the service also verifies, syncs and renames the file and syncs its directory, and answers
 * with `snapshot-received`.
 */
export interface SaveChunkEffect extends Stamp {
  readonly type: "save-chunk";
  readonly snapshot: SnapshotDescription;
  readonly offset: number;
  readonly data: Uint8Array;
  readonly isLast: boolean;
}

/**
 * Asks the service to write a snapshot of the applied state now, even if none is due, and to answer with the event
 * `snapshot-saved`. It is emitted when a follower needs entries that are neither in memory nor in a snapshot. The new
 * snapshot must contain the entry at `index`; the effect is repeated until such a snapshot exists.
 */
export interface TakeSnapshotEffect extends Stamp {
  readonly type: "take-snapshot";
}

/**
 * Warns that the 99th percentile of the sync times exceeds a tenth of the election timeout. A disk this slow can delay
 * a leader for so long that another one is elected.
 */
export interface SlowSyncEffect extends Stamp {
  readonly type: "slow-sync";
  readonly p99Ms: number;
  readonly electionMs: number;
}

/** An effect is an instruction to the service. The service carries out effects in the order in which it gets them. */
export type RaftEffect =
  | PersistEffect
  | SendEffect
  | ApplyEffect
  | RestoreEffect
  | ReplyEffect
  | TimerEffect
  | RoleEffect
  | ReleaseEffect
  | LoadChunkEffect
  | SaveChunkEffect
  | TakeSnapshotEffect
  | SlowSyncEffect;
