import type { TaskGroup } from "#core/model";
import type { Applying } from "./outcome.ts";

/** Records whether an allocation is healthy, and updates the counts of its deployment. */
export function setHealth(applying: Applying, slot: number, isHealthy: boolean): void {
  const { store, index, timeMs } = applying;
  const health = isHealthy ? "healthy" : "unhealthy";
  if (store.allocations.healthAt(slot) === health) return;
  const canary = store.controlAt(slot).deploymentStatus?.canary ?? false;
  applying.countHealth(slot, -1);
  store.setAllocationHealth(slot, health);
  applying.countHealth(slot, 1);
  store.changeAllocationControl(slot, {
    deploymentStatus: { healthy: isHealthy, timestampMs: timeMs, canary, modifyIndex: index },
  });
}

/**
 * Resets the health of an allocation to undecided, so that its node judges it again. The caller updates the counts of
 * its deployment.
 */
export function forgetHealth({ store, index }: Applying, slot: number): void {
  const canary = store.controlAt(slot).deploymentStatus?.canary ?? false;
  store.setAllocationHealth(slot, "undecided");
  const deploymentStatus = { healthy: null, timestampMs: 0, canary, modifyIndex: index };
  store.changeAllocationControl(slot, { deploymentStatus });
}

/**
 * Returns a function that says whether a new version of a group has changed checks that its rollout must wait for. The
 * function caches its result for each old version, so use it for one job update only.
 */
export function newChecksFinder(): (before: TaskGroup, after: TaskGroup) => boolean {
  const known = new Map<TaskGroup, boolean>();
  return (before, after) => {
    const found = known.get(before) ?? (after.update?.healthCheck === "checks" && hasNewChecks(before, after));
    known.set(before, found);
    return found;
  };
}

function hasNewChecks(before: TaskGroup, after: TaskGroup): boolean {
  const checks = checksOf(after);
  return checks.length > 0 && JSON.stringify(checks) !== JSON.stringify(checksOf(before));
}

/** Returns everything that decides whether the services of a group pass their checks. */
function checksOf({ services, tasks }: TaskGroup): unknown[] {
  const all = [...(services ?? []), ...(tasks ?? []).flatMap((task) => task.services ?? [])];
  const checked = all.filter(({ checks }) => (checks ?? []).length > 0);
  return checked.map(({ name, portLabel, checks }) => [name, portLabel, checks]);
}
