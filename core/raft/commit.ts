import { assert } from "#core/base";
import { ENTRY_OVERHEAD_BYTES } from "./entry.ts";
import { runBytes } from "./entry-run.ts";
import type { Leadership } from "./leadership.ts";
import type { Server } from "./server.ts";

export function commitTo(server: Server, index: number): void {
  assert(index >= server.commitIndex, "the commit index never decreases");
  assert(index <= server.log.lastIndex, "only entries in the log can be committed");
  server.commitIndex = index;
}

/**
 * Emits an `apply` effect for the entries that are both committed and on this server's own disk. Because of the second
 * condition, a snapshot of the applied state never runs ahead of the log that it replaces.
 */
export function applyCommitted(server: Server): void {
  const to = Math.min(server.commitIndex, server.writes.durableIndex);
  if (to <= server.appliedIndex) return;
  const before = server.log.appliedBytes;
  const runs = server.log.takeApplied(server.appliedIndex + 1, to);
  server.appliedSinceReleaseBytes += server.log.appliedBytes - before;
  server.appliedIndex = to;
  server.emit({ type: "apply", term: server.term, index: to, epoch: server.writes.epoch, runs });
  if (server.leadership === undefined) return;
  for (const run of runs) server.leadership.uncommittedBytes -= runBytes(run, ENTRY_OVERHEAD_BYTES);
  server.leadership.uncommittedBytes = Math.max(0, server.leadership.uncommittedBytes);
}

/** Answers the proposals and reads whose entries have been applied. */
export function answerApplied(server: Server, leadership: Leadership): void {
  const { proposals } = leadership;
  let count = 0;
  for (const { id, firstIndex, lastIndex } of proposals) {
    if (lastIndex > server.appliedIndex) break;
    server.reply(id, { type: "committed", firstIndex, lastIndex });
    count++;
  }
  if (count > 0) proposals.splice(0, count);
  for (const { id, readIndex } of leadership.reads.ready(server.appliedIndex))
    server.reply(id, { type: "readable", readIndex });
}
