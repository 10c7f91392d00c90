import type { TaskGroup } from "#core/model";
import type { Store } from "./store.ts";

/** These rules of a group apply to its allocations while their node cannot be reached. They follow from the `disconnect` block. */
interface AbsenceRules {
  /** The time after which an allocation counts as lost. */
  readonly limitMs: number;
  /** Whether another allocation takes its place in the meantime. */
  readonly isReplaced: boolean;
}

/**
 * Returns undefined for a group whose allocations are lost together with their node. With `stop_on_client_after`, the
 * node stops the tasks by itself. They are replaced only after that, so that they never run twice.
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
  // The allocation may seem to have become unknown in the future, because the clock was ahead then.
  return Math.min(sinceMs ?? nowMs, nowMs) + rules.limitMs;
}
