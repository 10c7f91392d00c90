import type { Progress } from "./progress.ts";
import type { Server } from "./server.ts";

/**
 * Sends a snapshot because the follower needs entries that are no longer in memory (paper §7). If the latest snapshot
 * ends before the entries in memory begin, the two would leave a gap. In that case the service is asked for a newer
 * snapshot, and `retry` calls this function again until there is one.
 */
export function beginSnapshotTransfer(server: Server, progress: Progress): void {
  const { snapshot, log, term, writes } = server;
  if (snapshot === undefined || snapshot.index < log.baseIndex) {
    progress.awaitSnapshot();
    return server.emit({ type: "take-snapshot", term, index: log.baseIndex, epoch: writes.epoch });
  }
  progress.beginSnapshot(snapshot, server.nowMs);
  loadChunk(server, progress);
}

export function loadChunk(server: Server, progress: Progress): void {
  const { transfer } = progress;
  if (transfer === undefined) return;
  transfer.sentMs = server.nowMs;
  const bytesMax = server.buggify("raft/snapshot/short-chunk") ? 1 : server.options.snapshotChunkBytes;
  server.emit({
    type: "load-chunk",
    term: server.term,
    index: transfer.snapshot.index,
    epoch: server.writes.epoch,
    to: progress.id,
    snapshotId: transfer.snapshot.id,
    offset: transfer.offset,
    length: Math.min(bytesMax, transfer.snapshot.bytes - transfer.offset),
  });
}

export function handleChunkLoaded(
  server: Server,
  progress: Progress,
  snapshotId: string,
  offset: number,
  data: Uint8Array | undefined,
): void {
  const { transfer } = progress;
  if (transfer === undefined || transfer.snapshot.id !== snapshotId || transfer.offset !== offset) return;
  const isRewritten = server.snapshot?.id === snapshotId && server.snapshot.hash !== transfer.snapshot.hash;
  if (isRewritten) return beginSnapshotTransfer(server, progress);
  if (data === undefined) {
    // The file was replaced by a newer snapshot. If `snapshot-saved` has not reported that one yet, a retry will find
    // it.
    if (server.snapshot?.id !== snapshotId) beginSnapshotTransfer(server, progress);
    return;
  }
  const { id: from, term } = server;
  server.send({ type: "snapshot-chunk", from, to: progress.id, term, snapshot: transfer.snapshot, offset, data });
}
