import { assert } from "#core/base";
import { commitTo } from "./commit.ts";
import type { SnapshotChunk, SnapshotDescription } from "./message.ts";
import type { IncomingSnapshot, Server } from "./server.ts";

/**
 * Receives one snapshot at a time. If a chunk is not the expected one, the answer names the offset that is expected.
 */
export function handleSnapshotChunk(server: Server, chunk: SnapshotChunk): void {
  if (chunk.snapshot.index <= server.commitIndex) return answer(server, chunk.snapshot, 0, true);
  const incoming = incomingFor(server, chunk.snapshot);
  if (incoming === undefined || incoming.isSaving) return;
  if (chunk.offset !== incoming.nextOffset) return answer(server, chunk.snapshot, incoming.nextOffset, false);
  incoming.isSaving = true;
  server.emit({
    type: "save-chunk",
    term: server.term,
    index: chunk.snapshot.index,
    epoch: server.writes.epoch,
    snapshot: chunk.snapshot,
    offset: chunk.offset,
    data: chunk.data,
    isLast: chunk.offset + chunk.data.length >= chunk.snapshot.bytes,
  });
}

/**
 * Returns the incoming snapshot to which a chunk belongs, and begins a new one if necessary. Returns undefined if the
 * chunk must be ignored, which happens in two cases. While a chunk is being saved, no other snapshot may begin, because
 * the disk's answer belongs to the current one; the leader will send the ignored chunk again. An older snapshot from
 * the same leader is a delayed duplicate, since a leader only ever moves on to newer snapshots.
 */
function incomingFor(server: Server, snapshot: SnapshotDescription): IncomingSnapshot | undefined {
  const { incoming, term } = server;
  // The hash is compared too, because two leaders may have different files with the same id.
  if (incoming?.snapshot.id === snapshot.id && incoming.snapshot.hash === snapshot.hash) return incoming;
  if (incoming?.isSaving || (incoming?.term === term && snapshot.index < incoming.snapshot.index)) return undefined;
  server.incoming = { snapshot, term, nextOffset: 0, isSaving: false };
  return server.incoming;
}

function answer(server: Server, snapshot: SnapshotDescription, nextOffset: number, installed: boolean): void {
  if (server.leader === undefined || server.leader === server.id) return;
  const { id: from, leader: to, term } = server;
  server.sendAfterWrites({ type: "snapshot-response", from, to, term, snapshotId: snapshot.id, nextOffset, installed });
}

export function handleChunkSaved(server: Server, snapshotId: string, nextOffset: number): void {
  const { incoming } = server;
  if (incoming === undefined || incoming.snapshot.id !== snapshotId) return;
  incoming.isSaving = false;
  incoming.nextOffset = nextOffset;
  // An offset of 0 means that saving failed. An answer would make the leader restart the transfer at once, in an
  // endless loop. Without an answer, it waits for one election timeout.
  if (nextOffset > 0) answer(server, incoming.snapshot, nextOffset, false);
}

/**
 * Installs a received snapshot, whose file is durable and verified. If the log contains the snapshot's last entry, it
 * keeps the entries after it, and the state machine simply catches up. Any other log is discarded and begins again
 * after the snapshot (paper figure 13, rules 6 and 7).
 */
export function handleSnapshotReceived(server: Server, snapshotId: string): void {
  const { incoming } = server;
  if (incoming === undefined || incoming.snapshot.id !== snapshotId) return;
  server.incoming = undefined;
  const { snapshot } = incoming;
  // Record the snapshot even if it is not installed. It is now the newest one on disk, and therefore the one to send if
  // this server becomes the leader.
  if (snapshot.index > (server.snapshot?.index ?? 0)) server.snapshot = snapshot;
  if (snapshot.index > server.commitIndex) {
    if (server.log.termAt(snapshot.index) === snapshot.term) commitTo(server, snapshot.index);
    else install(server, snapshot);
  }
  answer(server, snapshot, snapshot.bytes, true);
}

function install(server: Server, snapshot: SnapshotDescription): void {
  assert(snapshot.index > server.appliedIndex, "a snapshot never returns the state machine to an older state");
  const { index, term } = snapshot;
  server.log.reset(index, term);
  server.configurations.reset(index, snapshot.configuration);
  server.writes.reset(index);
  server.commitIndex = index;
  server.appliedIndex = index;
  if (server.mustReach > 0 && index >= server.mustReach) server.clearMustReach();
  server.persist({ reset: { index, term } });
  server.emit({ type: "restore", term: server.term, index, epoch: server.writes.epoch, snapshot });
}

/**
 * Records a snapshot that this server has taken and made durable. The log on disk may then drop the entries that the
 * snapshot covers, except for the last `trailingEntries` (paper §7).
 */
export function handleSnapshotSaved(server: Server, snapshot: SnapshotDescription): void {
  assert(snapshot.index <= server.appliedIndex, "a snapshot contains only applied entries");
  // A lost snapshot that is written again keeps its id, but may have different bytes, so its description is replaced.
  if (snapshot.id === server.snapshot?.id) server.snapshot = snapshot;
  if (server.snapshot !== undefined && snapshot.index <= server.snapshot.index) return;
  server.snapshot = snapshot;
  // Never release entries that follow the snapshot, even if `baseIndex` is already past it. The entries between the
  // snapshot and `baseIndex` have left memory, so the disk has the only copy.
  const before = Math.min(
    snapshot.index,
    Math.max(server.log.baseIndex, snapshot.index - server.options.trailingEntries),
  );
  server.log.releaseTo(before);
  server.configurations.releaseTo(before);
  server.emit({
    type: "release",
    term: server.term,
    index: server.log.lastIndex,
    epoch: server.writes.epoch,
    before: before + 1,
  });
}
