import { hasEnded, type TaskGroup } from "#core/model";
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
export function absenceRules({ disconnect, tasks, shutdownDelayNs }: TaskGroup): AbsenceRules | undefined {
  if (disconnect === null) return undefined;
  const { lostAfterNs, stopOnClientAfterNs, replace } = disconnect;
  if (lostAfterNs > 0) return { limitMs: lostAfterNs / 1e6, isReplaced: replace ?? true };
  if (stopOnClientAfterNs === null) return undefined;
  const killTimeoutNs = Math.max(0, ...(tasks ?? []).map((task) => task.killTimeoutNs ?? 0));
  return { limitMs: (stopOnClientAfterNs + killTimeoutNs + (shutdownDelayNs ?? 0)) / 1e6, isReplaced: false };
}

/**
 * The time at which an allocation counts as lost if its node stays away, or undefined if it is lost together with its node. The
 * time counts from the moment when the allocation became unknown.
 */
export function absenceEndMs(store: Store, slot: number, nowMs: number): number | undefined {
  const { allocations } = store;
  const rules = absenceRules(allocations.versionAt(slot).group);
  if (!rules) return undefined;
  const isUnknown = allocations.clientAt(slot) === "unknown";
  const sinceMs = isUnknown ? store.controlAt(slot).allocStates?.at(-1)?.timeMs : undefined;
  // Count from now at the latest. A clock that was ahead may have recorded a time in the future.
  return Math.min(sinceMs ?? nowMs, nowMs) + rules.limitMs;
}

/** Whether an allocation was told to stop, and its node has not reported its end yet. */
export function isStopping({ allocations }: Store, slot: number): boolean {
  return allocations.desiredAt(slot) !== "run" && !hasEnded(allocations.clientAt(slot));
}
