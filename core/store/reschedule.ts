import { isDeploymentActive, nextReschedule, type RescheduleEvent } from "#core/model";
import { placementOf } from "./placement-batch.ts";
import type { Store } from "./store.ts";

/**
 * Whether an allocation waits for a replacement because it does not work: it has failed, or the deployment that it
 * belongs to found it unhealthy. The `reschedule` block of its group says when it is replaced, if at all.
 */
export function isBroken({ allocations, deployments }: Store, slot: number): boolean {
  const { columns } = allocations;
  if (allocations.desiredAt(slot) !== "run" || columns.isReplaced.get(slot) === 1) return false;
  if (allocations.clientAt(slot) === "failed") return true;
  if (allocations.healthAt(slot) !== "unhealthy" || !allocations.isLiveAt(slot)) return false;
  const deployment = deployments.get(allocations.deployments.at(columns.deployment.get(slot)));
  return deployment !== undefined && isDeploymentActive(deployment);
}

/** Returns the attempts to replace an allocation and its predecessors, oldest first. */
export function rescheduleEventsAt({ allocations }: Store, slot: number): readonly RescheduleEvent[] {
  return placementOf(allocations.bytes.get(allocations.columns.own.get(slot)))?.rescheduleTracker?.events ?? [];
}

/**
 * Returns the delay before a broken allocation is replaced and the time at which the delay ends, or undefined if no
 * attempt is left.
 */
export function nextAttemptAt(
  store: Store,
  slot: number,
): { readonly delayNs: number; readonly dueMs: number } | undefined {
  const { allocations } = store;
  const { reschedulePolicy } = allocations.versionAt(slot).group;
  const failedAtMs = allocations.columns.modifyTimeMs.get(slot);
  const next = reschedulePolicy && nextReschedule(reschedulePolicy, rescheduleEventsAt(store, slot), failedAtMs);
  return next ? { ...next, dueMs: failedAtMs + next.delayNs / 1e6 } : undefined;
}
