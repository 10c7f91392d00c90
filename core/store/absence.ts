import { drainLimitNsOf, hasEnded, isSilent, isSystemJob, type Task, type TaskGroup } from "#core/model";
import { readAllocation } from "./read-allocation.ts";
import type { Store } from "./store.ts";

/** The rules from a group's `disconnect` block, which apply while the node of an allocation is unreachable. */
interface AbsenceRules {
  /** The time after which an allocation counts as lost. */
  readonly limitMs: number;
  /** Whether another allocation takes its place in the meantime. */
  readonly isReplaced: boolean;
}

/**
 * Returns the rules of a group, or undefined if its allocations are lost as soon as their node is. With
 * `stop_on_client_after`, the node stops the tasks by itself. They are replaced only after that, so that they never run
 * twice.
 */
export function absenceRules(group: TaskGroup): AbsenceRules | undefined {
  const { disconnect } = group;
  if (disconnect === null) return undefined;
  const { lostAfterNs, stopOnClientAfterNs, replace } = disconnect;
  if (lostAfterNs > 0) return { limitMs: lostAfterNs / 1e6, isReplaced: replace ?? true };
  if (stopOnClientAfterNs === null) return undefined;
  return { limitMs: (stopOnClientAfterNs + longestStopNs(group)) / 1e6, isReplaced: false };
}

/** The longest time that a node needs to stop a group. It stops the leader, then the other tasks, then the sidecars. */
export function longestStopNs(group: TaskGroup): number {
  const tasks = group.tasks ?? [];
  const stepOf = ({ leader, lifecycle }: Task): string =>
    leader ? "leader" : lifecycle?.sidecar ? "sidecar" : "other";
  const stepNs = (step: string): number =>
    Math.max(
      0,
      ...tasks.filter((task) => stepOf(task) === step).map((task) => task.shutdownDelayNs + task.killTimeoutNs),
    );
  const delayNs = Math.max(group.shutdownDelayNs ?? 0, drainLimitNsOf(group));
  return delayNs + stepNs("leader") + stepNs("other") + stepNs("sidecar");
}

/**
 * Whether an allocation must have ended before another takes its place, because it has `stop_on_client_after`. This
 * does not apply to system jobs, whose allocations are never replaced on other nodes.
 */
export function isExclusive({ allocations }: Store, slot: number): boolean {
  const { job, group } = allocations.versionAt(slot);
  return (group.disconnect?.stopOnClientAfterNs ?? null) !== null && !isSystemJob(job);
}

/** Whether an exclusive allocation has neither been reported as ended nor been away for its whole waiting time. */
export function mayStillRun(store: Store, slot: number, nowMs: number): boolean {
  const { allocations, nodes } = store;
  if (!isExclusive(store, slot) || hasEnded(allocations.clientAt(slot))) return false;
  const hasNode = nodes.at(allocations.columns.node.get(slot)) !== undefined;
  return hasNode && (absenceEndMs(store, slot, nowMs) ?? 0) > nowMs;
}

/**
 * The time at which an allocation counts as lost if its node stays away, or undefined if it is lost together with its
 * node.
 */
export function absenceEndMs(store: Store, slot: number, nowMs: number): number | undefined {
  const { allocations } = store;
  const rules = absenceRules(allocations.versionAt(slot).group);
  if (!rules) return undefined;
  const sinceMs = isExclusive(store, slot) ? silentSinceMs(store, slot) : unknownSinceMs(store, slot);
  // Count from now at the latest. A clock that was ahead may have recorded a time in the future.
  return Math.min(sinceMs ?? nowMs, nowMs) + rules.limitMs;
}

function unknownSinceMs(store: Store, slot: number): number | undefined {
  return store.allocations.clientAt(slot) === "unknown" ? store.controlAt(slot).allocStates?.at(-1)?.timeMs : undefined;
}

/**
 * A time after which the silent node of an allocation has had no answer from a server. It is rounded up, because the
 * state keeps whole seconds.
 */
function silentSinceMs({ allocations, nodes }: Store, slot: number): number | undefined {
  const node = nodes.at(allocations.columns.node.get(slot));
  return node && isSilent(node.status) ? (node.statusUpdatedAt + 1) * 1000 : undefined;
}

/** Whether the node of an allocation cannot report anything about it. */
export function isNodeLost({ allocations, nodes }: Store, slot: number): boolean {
  const node = nodes.at(allocations.columns.node.get(slot));
  return node === undefined || isSilent(node.status);
}

/** Whether an allocation was told to stop, and its node has not reported its end yet. */
export function isStopping({ allocations }: Store, slot: number): boolean {
  return allocations.desiredAt(slot) !== "run" && !hasEnded(allocations.clientAt(slot));
}

/** Whether an allocation has failed, and its other tasks are still ending or its poststop tasks have yet to finish. */
export function isStillFailing(store: Store, slot: number): boolean {
  if (store.allocations.clientAt(slot) !== "failed") return false;
  return Object.values(readAllocation(store, slot).alloc.taskStates ?? {}).some(({ state }) => state !== "dead");
}
