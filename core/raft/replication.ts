import { commitTo } from "./commit.ts";
import { ENTRY_OVERHEAD_BYTES, type RaftEntryKind } from "./entry.ts";
import { entryCount, packData, runBytes } from "./entry-run.ts";
import type { Leadership } from "./leadership.ts";
import type { AppendResponse } from "./message.ts";
import type { Progress } from "./progress.ts";
import { quorumIndex } from "./quorum.ts";
import type { Server } from "./server.ts";
import { beginSnapshotTransfer } from "./snapshot-sending.ts";
import { continueTransfer } from "./transfer.ts";

const noBytes = new Uint8Array(0);
/**
 * If at least this many entries commit together, more are likely to follow, so the leader sends no extra heartbeat to
 * announce the commit. The followers learn of it from the next append or regular heartbeat, which saves two messages
 * per follower.
 */
const BUSY_ENTRIES = 16;

/**
 * Appends the first entry of a new leader's term. Entries of earlier terms can commit only together with it (paper
 * §5.4.2, §8).
 */
export function openTerm(server: Server, leadership: Leadership): void {
  syncMembers(server, leadership);
  leadership.heartbeatAtMs = server.nowMs + server.options.timing.heartbeatMs;
  appendAsLeader(server, leadership, "noop", [noBytes]);
}

function syncMembers(server: Server, leadership: Leadership): void {
  const others = server.configurations.current.members.map((member) => member.id).filter((id) => id !== server.id);
  leadership.syncMembers(others, server.log.lastIndex + 1, server.nowMs);
}

/**
 * Appends entries to the leader's own log and sends them at once (paper §5.3). The leader syncs its disk while the
 * followers receive the entries (thesis §10.2.1).
 */
export function appendAsLeader(
  server: Server,
  leadership: Leadership,
  kind: RaftEntryKind,
  payloads: readonly Uint8Array[],
): void {
  const runs = packData({ index: server.log.lastIndex + 1, term: server.term, kind }, payloads);
  server.append(runs);
  for (const run of runs) leadership.uncommittedBytes += runBytes(run, ENTRY_OVERHEAD_BYTES);
  if (kind === "configuration") syncMembers(server, leadership);
  server.persist({ runs });
  for (const progress of leadership.progress.values()) replicate(server, progress, kind === "noop");
}

/**
 * Sends the entries that the follower lacks, as far as its window allows. With `isForced`, sends an append even if it
 * lacks none.
 */
export function replicate(server: Server, progress: Progress, isForced = false): void {
  const { inflightMin, inflightMax } = server.options;
  let mustSend = isForced;
  while (progress.canSend(inflightMin, inflightMax)) {
    const isProbe = progress.mode === "probe";
    if (progress.nextIndex > server.log.lastIndex && !mustSend && !isProbe) return;
    const previousTerm = server.log.termAt(progress.nextIndex - 1);
    if (previousTerm === undefined) return beginSnapshotTransfer(server, progress);
    sendAppend(server, progress, previousTerm);
    mustSend = false;
  }
}

function sendAppend(server: Server, progress: Progress, previousTerm: number): void {
  const previousIndex = progress.nextIndex - 1;
  const bytesMax = server.buggify("raft/append/one-entry") ? 1 : progress.appendBytes(server.options.appendBytesMax);
  const runs = server.log.batch(progress.nextIndex, bytesMax);
  const count = entryCount(runs);
  const isFull = previousIndex + count < server.log.lastIndex;
  const sequence = progress.sent(previousIndex, count, isFull, server.nowMs);
  const { id: from, term, commitIndex: commit } = server;
  const to = progress.id;
  server.send({ type: "append-request", from, to, term, sequence, previousIndex, previousTerm, runs, commit });
}

export function handleAppendResponse(server: Server, leadership: Leadership, response: AppendResponse): void {
  const progress = leadership.progress.get(response.from);
  if (progress === undefined) return;
  progress.contactMs = server.nowMs;
  if (response.accepted) handleAccepted(server, leadership, progress, response);
  else handleRefused(server, progress, response);
}

function handleAccepted(server: Server, leadership: Leadership, progress: Progress, response: AppendResponse): void {
  progress.accepted(response.sequence, response.matchIndex, server.nowMs);
  advanceCommit(server, leadership);
  if (server.leadership !== leadership) return;
  replicate(server, progress);
  continueTransfer(server, leadership);
}

/**
 * Finds the next index to try after a refusal. It skips back over whole terms (paper §5.3, end) and always ends below
 * the index that was refused.
 */
function handleRefused(server: Server, progress: Progress, response: AppendResponse): void {
  const refused = progress.refused(response.sequence);
  if (refused === undefined) return;
  const hint = Math.min(response.matchIndex, refused - 1);
  const last = hint < server.log.baseIndex ? hint : server.log.lastIndexOfTermAtMost(hint, response.hintTerm);
  progress.probeFrom(Math.max(0, last) + 1);
  replicate(server, progress);
}

/**
 * Commits the entries that a majority of the voters has on disk; the leader's own disk counts like any other (paper
 * §5.3). Only an entry of the current term can be committed by counting (paper §5.4.2 and figure 8).
 */
export function advanceCommit(server: Server, leadership: Leadership): void {
  const index = quorumIndex(server.configurations.voters, (id) =>
    id === server.id ? server.writes.durableIndex : (leadership.progress.get(id)?.matchIndex ?? 0),
  );
  if (index <= server.commitIndex || server.log.termAt(index) !== server.term) return;
  const isBusy = index - server.commitIndex >= BUSY_ENTRIES;
  commitTo(server, index);
  if (isBusy) return;
  for (const progress of leadership.progress.values())
    if (progress.inflight === 0) sendHeartbeat(server, leadership, progress);
}

export function sendHeartbeat(server: Server, leadership: Leadership, progress: Progress): void {
  progress.heartbeatSentMs = server.nowMs;
  const commit = Math.min(progress.matchIndex, server.commitIndex);
  const { id: from, term } = server;
  server.send({ type: "heartbeat", from, to: progress.id, term, commit, round: leadership.reads.round });
}

export function broadcastHeartbeats(server: Server, leadership: Leadership): void {
  for (const progress of leadership.progress.values()) sendHeartbeat(server, leadership, progress);
}
