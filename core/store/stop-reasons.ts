import type { Store } from "./store.ts";

/** The descriptions with which the scheduler stops allocations. They decide whether a replacement follows. */
export const stopReasons = {
  notNeeded: "alloc not needed due to job update",
  jobStopped: "alloc not needed due to job update",
  updated: "alloc is being updated due to job update",
  lost: "alloc is lost since its node is down",
  finished: "alloc had finished its work when its node went down",
  migrated: "alloc is being migrated",
  rescheduled: "alloc was rescheduled because it failed",
  reunited: "alloc not needed due to disconnected client reconnect",
} as const;

const replacedLater: ReadonlySet<string> = new Set([
  stopReasons.lost,
  stopReasons.migrated,
  stopReasons.updated,
  stopReasons.rescheduled,
]);

/** Whether an allocation was stopped to be replaced, or evicted by a more important job, and has no replacement. */
export function lacksReplacement(store: Store, slot: number): boolean {
  const { allocations } = store;
  const desired = allocations.desiredAt(slot);
  if (allocations.columns.isReplaced.get(slot) === 1) return false;
  // A node reports an allocation as lost after stopping it because no server could be reached.
  if (desired === "run") return allocations.clientAt(slot) === "lost";
  return desired === "evict" || replacedLater.has(store.controlAt(slot).desiredDescription);
}
