/**
 * The id of a server in the cluster. It is a UUID that is created with the data directory, so that a server whose disk
 * was wiped comes back as a new member and cannot vote twice.
 */
export type ServerId = string;

/**
 * The kinds of entries. `noop` opens a leader's term, and `configuration` changes the members. Frames name a kind by its
 * position in this list.
 */
export const entryKinds = ["command", "noop", "configuration"] as const;
export type RaftEntryKind = (typeof entryKinds)[number];

/** One entry of the replicated log. Raft does not interpret `data`; the state machine does. */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: RaftEntryKind;
  readonly data: Uint8Array;
}

/** The maximum size of a command. The limit keeps a single entry from delaying heartbeats for long. */
export const ENTRY_BYTES_MAX = 1024 * 1024;

/**
 * The bytes that are counted for an entry in addition to its data, towards the size limits of an append and of the
 * uncommitted entries.
 */
export const ENTRY_OVERHEAD_BYTES = 24;
