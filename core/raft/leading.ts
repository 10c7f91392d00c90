import type { ServerId } from "./entry.ts";
import type { Leadership } from "./leadership.ts";
import type { HeartbeatResponse, SnapshotResponse } from "./message.ts";
import { isQuorum } from "./quorum.ts";
import { broadcastHeartbeats, replicate } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { Server } from "./server.ts";
import { beginSnapshotTransfer, loadChunk } from "./snapshot-sending.ts";
import { bestPlacedVoter, expireTransfer } from "./transfer.ts";

/** A leader's disk counts as stalled after this time, or after the election timeout if that is longer. */
export const DISK_STALL_MS = 2000;

/** Does the leader's periodic work: heartbeats, retries and the quorum check. */
export function leaderTick(server: Server, leadership: Leadership): void {
  expireTransfer(server, leadership);
  if (server.nowMs < leadership.heartbeatAtMs) return;
  if (!hasQuorum(server, leadership)) return becomeFollower(server, server.term, undefined);
  if (isHeldUpByDisk(server)) return resign(server, leadership);
  leadership.heartbeatAtMs = server.nowMs + server.options.timing.heartbeatMs;
  if (!server.buggify("raft/heartbeat/skip")) broadcastHeartbeats(server, leadership);
  for (const progress of leadership.progress.values()) retry(server, leadership, progress.id);
}

/** A leader steps down if a majority has not answered it for one election timeout (thesis §6.2). */
function hasQuorum(server: Server, leadership: Leadership): boolean {
  return isQuorum(server.configurations.voters, (id) => {
    const progress = leadership.progress.get(id);
    return id === server.id || (progress !== undefined && server.nowMs - progress.contactMs <= server.electionMs);
  });
}

/**
 * Whether the other servers have committed entries that the leader's stalled disk still lacks. The leader can then
 * answer nothing, because it applies only what is on its own disk, yet its heartbeats would prevent an election.
 */
function isHeldUpByDisk({ commitIndex, writes, nowMs, electionMs }: Server): boolean {
  return commitIndex > writes.durableIndex && writes.waitMs(nowMs) > Math.max(DISK_STALL_MS, electionMs);
}

/** Sends appends and snapshot chunks again if they were not answered in time. */
function retry(server: Server, leadership: Leadership, id: ServerId): void {
  const progress = leadership.progress.get(id);
  if (progress === undefined) return;
  const { electionMs, heartbeatMs } = server.options.timing;
  const resends = progress.mode === "replicate" && server.buggify("raft/append/resend");
  if (resends || progress.isOverdue(server.nowMs, heartbeatMs, electionMs)) {
    progress.probeFrom(progress.matchIndex + 1);
    replicate(server, progress);
  } else if (progress.isAwaitingSnapshot) beginSnapshotTransfer(server, progress);
  else if (progress.transfer !== undefined && server.nowMs - progress.transfer.sentMs > electionMs)
    loadChunk(server, progress);
}

export function handleHeartbeatResponse(server: Server, leadership: Leadership, response: HeartbeatResponse): void {
  const progress = leadership.progress.get(response.from);
  if (progress === undefined) return;
  progress.contactMs = server.nowMs;
  progress.heartbeatAnswered(server.nowMs);
  const { voters } = server.configurations;
  const isConfirmed = leadership.reads.answer(response.from, response.round, (answered) =>
    isQuorum(voters, (id) => id === server.id || answered.has(id)),
  );
  if (isConfirmed) leadership.reads.confirm();
}

/**
 * Starts a round of heartbeats that confirms the waiting reads. Reads have to wait until the first entry of the term is
 * committed (thesis §6.4), and while another round is under way.
 */
export function startReadRound(server: Server, leadership: Leadership): void {
  if (server.commitIndex < leadership.noopIndex || !leadership.reads.canBegin) return;
  if (server.buggify("raft/read/wait")) return;
  leadership.reads.begin(server.commitIndex);
  const { voters } = server.configurations;
  if (isQuorum(voters, (id) => id === server.id)) leadership.reads.confirm();
  else broadcastHeartbeats(server, leadership);
}

/**
 * A leader that is no longer a voter steps down once the entry that removed it is committed, and asks another voter to
 * take over (thesis §4.2.2).
 */
export function settleMembership(server: Server, leadership: Leadership): void {
  if (server.configurations.isVoter(server.id) || server.appliedIndex < server.configurations.index) return;
  resign(server, leadership);
}

function resign(server: Server, leadership: Leadership): void {
  const to = bestPlacedVoter(server, leadership);
  if (to !== undefined) server.send({ type: "timeout-now", from: server.id, to, term: server.term });
  becomeFollower(server, server.term, undefined);
}

/**
 * Continues a snapshot transfer from the offset that the follower reports. This works even after either side restarted.
 */
export function handleSnapshotResponse(server: Server, leadership: Leadership, response: SnapshotResponse): void {
  const progress = leadership.progress.get(response.from);
  if (progress === undefined) return;
  progress.contactMs = server.nowMs;
  const { transfer } = progress;
  if (transfer === undefined || transfer.snapshot.id !== response.snapshotId) return;
  if (response.installed) {
    progress.probeFrom(transfer.snapshot.index + 1);
    return replicate(server, progress);
  }
  if (response.nextOffset > transfer.snapshot.bytes) return;
  transfer.offset = response.nextOffset;
  loadChunk(server, progress);
}
