import type { Server } from "./server.ts";

/**
 * Entries are released in batches, each time this fraction of `appliedBytesMax` has been applied. Releasing them one by
 * one would be slow, because each release copies the list of the remaining entries.
 */
const PORTION = 1 / 4;

/**
 * Releases applied entries from memory. They are durable on this server and their effect is in the state machine, so
 * only followers may still need them. A follower that needs a released entry gets a snapshot instead.
 */
export function releaseApplied(server: Server): void {
  const { log, options } = server;
  const { appliedBytesMax, heldBytesMax } = options;
  if (server.appliedSinceReleaseBytes < appliedBytesMax * PORTION) return;
  server.appliedSinceReleaseBytes = 0;
  const hasFollowers = server.configurations.current.members.some((member) => member.id !== server.id);
  log.releaseApplied(hasFollowers ? appliedBytesMax * (1 - PORTION) : 0, replaceableTo(server));
  log.releaseApplied(heldBytesMax, server.appliedIndex);
}

/**
 * Returns the last index that every follower either has or will get with a snapshot. Later entries stay in memory up to
 * `heldBytesMax`. Otherwise a follower that has just installed a snapshot could already need the next one.
 */
function replaceableTo({ leadership, appliedIndex, log, snapshot }: Server): number {
  let index = appliedIndex;
  for (const { mode, matchIndex, transfer } of leadership?.progress.values() ?? [])
    index = Math.min(index, mode === "snapshot" ? (transfer?.snapshot.index ?? log.baseIndex) : matchIndex);
  return Math.max(index, snapshot?.index ?? 0);
}
