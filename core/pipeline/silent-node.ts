import type { Job } from "#core/model";
import { absenceEndMs, isExclusive, isStopping, type Store } from "#core/store";

/** The consequences of a node's missed heartbeats for the node and its allocations. */
export interface Silence {
  /** The node is `disconnected` as long as an allocation with `lost_after` waits for it. */
  readonly status: "down" | "disconnected";
  /** The jobs with allocations that have waited long enough and count as lost now. */
  readonly overdue: ReadonlySet<Job>;
  /** The time at which the next allocation counts as lost, or undefined if none is waiting for the node. */
  readonly nextEndMs: number | undefined;
}

/**
 * Evaluates the `disconnect` blocks of the allocations on a node that sends no heartbeats. The result depends only on
 * the stored state and the time, so a new leader continues where the previous one left off.
 */
export function silenceOf(store: Store, nodeId: string, nowMs: number): Silence {
  const { allocations, nodes } = store;
  const overdue = new Set<Job>();
  let status: Silence["status"] = "down";
  let nextEndMs: number | undefined;
  for (const slot of allocations.ofNode(nodes.slotOf(nodeId))) {
    const isWaiting = allocations.isLiveAt(slot) || (isExclusive(store, slot) && isStopping(store, slot));
    const endMs = isWaiting ? absenceEndMs(store, slot, nowMs) : undefined;
    if (endMs === undefined) continue;
    const { job, group } = allocations.versionAt(slot);
    const current = store.job(job.namespace, job.id) ?? (isStopping(store, slot) ? job : undefined);
    if (endMs > nowMs) {
      nextEndMs = Math.min(endMs, nextEndMs ?? Infinity);
      if ((group.disconnect?.lostAfterNs ?? 0) > 0) status = "disconnected";
    } else if (current) overdue.add(current);
  }
  return { status, overdue, nextEndMs };
}
