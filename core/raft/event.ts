import type { Configuration } from "./configuration.ts";
import type { ServerId } from "./entry.ts";
import type { Message, SnapshotDescription } from "./message.ts";

/**
 * A change of membership; only one may be under way at a time (thesis §4.1). `promote` makes a non-voter a voter, and
 * `demote` does the reverse.
 */
export type MembershipChange =
  | { readonly type: "add-nonvoter"; readonly server: ServerId; readonly address: string }
  | { readonly type: "add-voter"; readonly server: ServerId; readonly address: string }
  | { readonly type: "promote"; readonly server: ServerId }
  | { readonly type: "demote"; readonly server: ServerId }
  | { readonly type: "remove"; readonly server: ServerId };

/** Identifies a request of the service until its `reply`. It is never 0, and two open requests never share an id. */
export type RequestId = number;

/** Everything that can happen to a server. */
export type RaftEvent =
  /** The time that the last `timer` effect asked for has come. */
  | { readonly type: "timer" }
  /** Begins an empty log with the first configuration. Every founder of a cluster must pass the same one. */
  | { readonly type: "bootstrap"; readonly configuration: Configuration }
  | { readonly type: "message"; readonly message: Message }
  /** The connection on which a server sent its messages has closed. */
  | { readonly type: "disconnected"; readonly from: ServerId }
  /** Appends several commands together. They share one request id and get one reply. */
  | { readonly type: "propose"; readonly id: RequestId; readonly commands: readonly Uint8Array[] }
  /** Asks for an index at which a read is linearizable (thesis §6.4). A retry must use a new id. */
  | { readonly type: "read"; readonly id: RequestId }
  /** Every `persist` effect up to `epoch` is on disk. `index` and `term` repeat the values of that effect. */
  | { readonly type: "durable"; readonly epoch: number; readonly index: number; readonly term: number }
  | { readonly type: "change-membership"; readonly id: RequestId; readonly change: MembershipChange }
  /** Without `to`, the leader chooses the voter whose log is most complete. */
  | { readonly type: "transfer-leadership"; readonly id: RequestId; readonly to?: ServerId | undefined }
  /** The service wrote a snapshot of its own state machine, and the snapshot is durable. */
  | { readonly type: "snapshot-saved"; readonly snapshot: SnapshotDescription }
  /** Answers `load-chunk`. `data` is undefined if the file no longer exists. */
  | {
      readonly type: "chunk-loaded";
      readonly to: ServerId;
      readonly snapshotId: string;
      readonly offset: number;
      readonly data: Uint8Array | undefined;
    }
  /**
   * Answers `save-chunk`: the file now has `nextOffset` bytes. If the chunk could not be saved, this is 0, and the
   * transfer starts again.
   */
  | { readonly type: "chunk-saved"; readonly snapshotId: string; readonly nextOffset: number }
  /** Answers the last `save-chunk`: the whole file is verified and renamed, and its directory is synced. */
  | { readonly type: "snapshot-received"; readonly snapshotId: string };
