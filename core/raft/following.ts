import { assert } from "#core/base";
import { commitTo } from "./commit.ts";
import { entryCount, type EntryRun, lastIndexOf, sliceRun } from "./entry-run.ts";
import type { AppendRequest, Heartbeat } from "./message.ts";
import type { Server } from "./server.ts";

/**
 * Handles AppendEntries at the receiver (paper figure 2). It refuses a request that would leave a gap, and truncates
 * the log only where an entry really conflicts. It confirms only the entries that this request has shown to match the
 * leader's log.
 */
export function handleAppendRequest(server: Server, request: AppendRequest): void {
  if (!isPreviousKnown(server, request)) return refuse(server, request);
  const lastNew = request.previousIndex + entryCount(request.runs);
  const missing = entriesMissing(server, request);
  if (missing.length > 0) takeOver(server, missing);
  noteVerified(server, lastNew);
  followCommit(server, Math.min(request.commit, lastNew));
  const { from: to, sequence } = request;
  const { id: from, term } = server;
  server.sendAfterWrites({
    type: "append-response",
    from,
    to,
    term,
    sequence,
    accepted: true,
    matchIndex: lastNew,
    hintTerm: 0,
  });
}

/**
 * Whether this server has the entry that precedes those of the request. Entries up to the commit index match without a
 * comparison, even if they are no longer in this server's log, because every leader has the same ones (paper §5.4).
 */
export function isPreviousKnown(server: Server, request: AppendRequest): boolean {
  return (
    request.previousIndex <= server.commitIndex || server.log.termAt(request.previousIndex) === request.previousTerm
  );
}

function refuse(server: Server, request: AppendRequest): void {
  const before = Math.min(request.previousIndex, server.log.lastIndex);
  const matchIndex = Math.max(server.commitIndex, server.log.lastIndexOfTermAtMost(before, request.previousTerm));
  const { from: to, sequence } = request;
  const { id: from, term } = server;
  const hintTerm = server.log.termAt(matchIndex) ?? 0;
  server.sendAfterWrites({
    type: "append-response",
    from,
    to,
    term,
    sequence,
    accepted: false,
    matchIndex,
    hintTerm,
  });
}

/** Returns the entries of the request from the first one that is absent here or has another term (paper §5.3). */
export function entriesMissing(server: Server, { runs }: AppendRequest): readonly EntryRun[] {
  for (const [position, run] of runs.entries())
    for (let index = Math.max(run.firstIndex, server.commitIndex + 1); index <= lastIndexOf(run); index++)
      if (server.log.termAt(index) !== run.term) return [sliceRun(run, index), ...runs.slice(position + 1)];
  return [];
}

/** Appends the leader's entries to the log, after removing any entries that conflict with them. */
function takeOver(server: Server, runs: readonly EntryRun[]): void {
  const keep = (runs[0] as EntryRun).firstIndex - 1;
  const isConflict = keep < server.log.lastIndex;
  if (isConflict) {
    assert(keep >= server.commitIndex, "committed entries are never cut (paper §5.4.3)");
    server.log.truncateAfter(keep);
    server.configurations.truncateAfter(keep);
    server.writes.truncateAfter(keep);
  }
  server.append(runs);
  server.persist(isConflict ? { truncateAfter: keep, runs } : { runs });
}

/**
 * Advances the commit index to `index`, which must not be beyond the entries that are known to match the leader's log
 * (paper figure 2, rule 5).
 */
function followCommit(server: Server, index: number): void {
  if (index > server.commitIndex) commitTo(server, index);
}

/**
 * Records that the log matches the leader's up to `lastVerified`. A server that has lost acknowledged entries may vote
 * again once that index covers the lost part.
 */
function noteVerified(server: Server, lastVerified: number): void {
  if (server.mustReach > 0 && lastVerified >= server.mustReach) server.clearMustReach();
}

export function handleHeartbeat(server: Server, heartbeat: Heartbeat): void {
  // The leader limits `commit` to the entries that it knows to match here. If this server has lost entries, the
  // leader's knowledge may be out of date, so the commit index stays where it is.
  followCommit(server, Math.min(heartbeat.commit, server.mustReach > 0 ? 0 : server.log.lastIndex));
  const { id: from, term } = server;
  server.sendAfterHardState({ type: "heartbeat-response", from, to: heartbeat.from, term, round: heartbeat.round });
}
