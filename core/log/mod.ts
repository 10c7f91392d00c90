/**
 * The write-ahead log of Raft: its file format, the recovery after a crash, and the writer. All of them work on a
 * `Disk` that the caller provides. `#server/log` runs them in a worker thread on a real disk, and `test/sim` on a
 * simulated one. docs/raft.md shows the format.
 *
 * A log is a chain of segment files. The header of each segment records where the log ended before it. Every start of
 * the server begins a new segment, so a torn or damaged end of the previous one is simply left behind.
 *
 * A segment contains batches. A batch starts with a header that records how much of the log was durable before the
 * batch was written. Its records follow, and a marker is added once the batch itself is durable. Every checksum is
 * seeded with the cluster, the server and the segment, so that old records in a recycled file are never accepted.
 */
export type { LogBatch } from "./batch.ts";
export { readSegmentHeaders } from "./chain.ts";
export { type CollectedLog, collectLog } from "./collect.ts";
export { type Disk, type LogIdentity, segmentName, SLOTS_NAME, spareName, SPARES_MAX } from "./disk.ts";
export { readFully, snapshotName, type SnapshotPosition, snapshotPositionOf } from "./files.ts";
export { MUST_REACH_NEVER } from "./hard-state.ts";
export { type InspectedRecord, inspectLog, type InspectSummary, verifyLog } from "./inspect.ts";
export { recoverLog, type Recovery, type RecoveryFinding } from "./recover.ts";
export { lossAdvice, lossOf } from "./loss.ts";
export { LogWriter } from "./writer.ts";
