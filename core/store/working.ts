import { type Deployment, isBatchJob, isTaskPaused, type Task, type TaskState } from "#core/model";
import { ownMember } from "#core/base";
import { isNodeLost } from "./absence.ts";
import { detailsOf } from "./read-allocation.ts";
import type { Store } from "./store.ts";

/**
 * Returns the time from which the tasks of an allocation count as working. Its health cannot tell, because a node judges
 * that only once. The time is infinite while a main task or sidecar is down, and 0 if no trouble is known. A restarted
 * task must run for `minHealthyTimeNs` again, because even a task that keeps crashing runs for a moment each time.
 *
 * The state machine must not call this, because released log entries have to keep their effect.
 */
export function worksFromMs(
  { allocations }: Store,
  slot: number,
  minHealthyTimeNs = 0,
  details: Uint8Array = allocations.bytes.get(allocations.columns.details.get(slot)),
): number {
  const { job, group } = allocations.versionAt(slot);
  const states = detailsOf(details, group)?.taskStates ?? {};
  const hasPause = Object.values(states).some((state) => state && isTaskPaused(state));
  const fromMs = (task: TaskState | null | undefined): number => {
    if (!task || isTaskPaused(task)) return 0;
    if (task.state === "dead") return isBatchJob(job) && !task.failed ? 0 : Infinity;
    // A task that has never run may wait for a paused task of an earlier stage.
    if (task.state !== "running") return hasPause && task.restarts === 0 ? 0 : Infinity;
    if (task.restarts === 0) return 0;
    // The clock of the node may be ahead, but no task starts after its start was reported.
    const startMs = Math.min(task.startedAtMs ?? 0, allocations.columns.modifyTimeMs.get(slot));
    return Math.ceil(startMs + minHealthyTimeNs / 1e6);
  };
  return Math.max(0, ...(group.tasks ?? []).filter(isLasting).map(({ name }) => fromMs(ownMember(states, name))));
}

/** Whether the health and task states of an allocation may be out of date, because its node has fallen silent. */
export function isOutOfReach(store: Store, slot: number): boolean {
  return store.allocations.clientAt(slot) === "unknown" || isNodeLost(store, slot);
}

/**
 * Whether a canary does not count for a promotion because of its node. The rollout of a system job does not wait for a
 * node that is away, and its canaries stand in for no instance on another node.
 */
export function isCanaryMissed(store: Store, slot: number): boolean {
  return store.allocations.jobAt(slot).type === "service" && isOutOfReach(store, slot);
}

function isLasting({ lifecycle }: Task): boolean {
  return !lifecycle || (lifecycle.sidecar && lifecycle.hook !== "poststop");
}

/**
 * Finds the allocations that a deployment counts as healthy although they do not work now, with the times from which
 * they will. Allocations that were updated in place are left out: their tasks say nothing about the new version, and
 * must not hold up a revert or a change of the count.
 */
export function relapsesOf(store: Store, deployment: Deployment, nowMs: number): ReadonlyMap<number, number> {
  const { allocations } = store;
  const { columns } = allocations;
  const number = allocations.deployments.find(deployment.id);
  const relapses = new Map<number, number>();
  for (const slot of allocations.ofJob(deployment.namespace, deployment.jobId)) {
    if (columns.deployment.get(slot) !== number || columns.createIndex.get(slot) < deployment.createIndex) continue;
    if (!allocations.isLiveAt(slot) || columns.isReplaced.get(slot) === 1) continue;
    if (allocations.healthAt(slot) !== "healthy" || allocations.clientAt(slot) === "unknown") continue;
    const { update } = allocations.versionAt(slot).group;
    const fromMs = worksFromMs(store, slot, update?.healthCheck === "manual" ? 0 : update?.minHealthyTimeNs);
    if (fromMs > nowMs) relapses.set(slot, fromMs);
  }
  return relapses;
}
