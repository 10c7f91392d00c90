/**
 * Raft as one synchronous class: the caller passes in events, and gets back effects as data. Nothing here waits, reads
 * a clock or touches a disk. Comments cite "the paper" (https://raft.github.io/raft.pdf) and "the thesis"
 * (https://github.com/ongardie/dissertation). docs/raft.md lists the rules and the places where this code differs.
 *
 * A service uses it like this:
 *
 *  1. Recover the log (`#server/log`) and the latest snapshot, restore the state machine, and create
 *     `new Raft({id, timing: timingOf(raftMultiplier), random, ...defaultLimits}, recovered)`.
 *     A new cluster starts from `bootstrap(configurationOf([...]))`, which must first be written to the log.
 *     A server that joins starts from `{hardState: emptyHardState, snapshot: undefined, entries: []}`.
 *  2. Carry out the effects of `start(nowMs)`, and then those of every `step(event, nowMs)`, in their order.
 *     `nowMs` comes from a monotonic clock. Do not call `step` from within an effect; queue the next event instead.
 *     - `persist`: write to the log. Once that is on disk, step `{type: "durable", epoch, index, term}` with the
 *       numbers of the last `persist` effect that the sync covered. Several effects may share one write and one sync.
 *     - `send`: encode the message (`frameParts`) and send it. Messages may be lost, duplicated, reordered or delayed.
 *       A promise, such as a vote or an acknowledgement, becomes a `send` effect only once it is durable.
 *     - `apply`: pass each entry of kind "command" to the state machine, in order. Skip the other kinds.
 *     - `restore`: replace the state machine by that snapshot.
 *     - `release`: the log on disk may drop its segments before that index.
 *     - `reply`: the answer to `propose`, `read`, `change-membership` or `transfer-leadership`, with the id of the
 *       request. A "committed" reply follows the `apply` with its entries. A "readable" reply follows the `apply` up to
 *       its index.
 *     - `timer`: set the only timer and cancel the previous one. When it fires, step `{type: "timer"}`. With
 *       `afterInput`, first step everything that has already arrived (one `setImmediate` after the poll phase).
 *     - `role`: start the work of a leader when `role` is "leader" and `established` is true. Stop it at the next
 *       `role`.
 *     - `load-chunk`, `save-chunk`, `take-snapshot`: read and write snapshot files, as their types describe.
 *  3. For speed, gather the proposals of one turn of the event loop into one `propose`, and the `persist` effects of
 *     one turn into one batch.
 *  4. Write a snapshot of the applied state from time to time. It contains the term of the last applied entry and
 *     `configurationAt(index)`. Step `snapshot-saved` once the file and its directory are synced. Snapshots limit the
 *     size of the log on disk and the startup time. Applied entries are released from memory even without them.
 *
 * A cluster with one voter works in the same way: the voter elects itself at `start`, and every proposal waits for its
 * disk.
 */
export { bootstrap } from "./bootstrap.ts";
export {
  type Configuration,
  configurationOf,
  decodeConfiguration,
  encodeConfiguration,
  votersOf,
} from "./configuration.ts";
export type {
  ApplyEffect,
  HardState,
  LoadChunkEffect,
  RejectReason,
  RequestOutcome,
  PersistEffect,
  RaftEffect,
  ReplyEffect,
  RoleEffect,
  SaveChunkEffect,
  TimerEffect,
} from "./effect.ts";
export { decodeFrame, encodeFrame, frameParts } from "./frame.ts";
export { type Entry, ENTRY_BYTES_MAX, type RaftEntryKind, entryKinds } from "./entry.ts";
export {
  entryCount,
  type EntryRun,
  lastIndexOf,
  PACKED_HEAD_BYTES,
  packedEnd,
  packEntries,
  RunReader,
  unpackEntries,
} from "./entry-run.ts";
export type { MembershipChange, RaftEvent, RequestId } from "./event.ts";
export { DISK_STALL_MS } from "./leading.ts";
export type { AppendRequest, Message, SnapshotDescription } from "./message.ts";
export { defaultLimits, emptyHardState, type RecoveredState, timingOf } from "./options.ts";
export { Raft, type RaftStatus } from "./raft.ts";
