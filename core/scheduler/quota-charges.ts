import type { Job, QuotaEffect } from "#core/model";
import {
  addCharge,
  type Charge,
  groupOf,
  type GroupVersion,
  type QuotaAccount,
  type Store,
  type UsageChanges,
} from "#core/store";
import type { GroupPlacements } from "./placements.ts";
import type { Stop } from "./stops.ts";

interface Plan {
  readonly job: Job | null;
  readonly placed: readonly GroupPlacements[];
  readonly stopped: readonly Stop[];
  readonly moved: readonly number[];
}

/** Returns the usage of a quota including the charges of plans that are still being written to the log. */
export function committedUsage(quota: QuotaAccount, inFlight: UsageChanges | undefined): number[] {
  const used = [...quota.used];
  for (const charge of inFlight?.pendingCharges?.(quota) ?? []) addCharge(used, charge, 1);
  return used;
}

/** Returns the name of the job's quota if the plan raises the usage of a resource and leaves it above its limit. */
export function exceededQuota(store: Store, plan: Plan, inFlight: UsageChanges | undefined): string | undefined {
  const quota = plan.job && store.quotas.of(plan.job.namespace);
  if (!quota || plan.placed.length + plan.moved.length === 0) return undefined;
  const [used, growth] = [committedUsage(quota, inFlight), growthOf(store, quota, plan)];
  const isExceeded = quota.meters.some(({ limit }, at) => (growth[at] ?? 0) > Math.max(0, limit - (used[at] ?? 0)));
  return isExceeded ? quota.spec.name : undefined;
}

export function quotaEffects(store: Store, plan: Plan): QuotaEffect[] | null {
  const quota = plan.job && store.quotas.of(plan.job.namespace);
  if (!quota) return null;
  const growth = growthOf(store, quota, plan);
  return quota.meters.flatMap(({ name, limit }, at) => {
    const used = quota.used[at] ?? 0;
    return limit === Infinity
      ? []
      : [{ quota: quota.spec.name, resource: name, used, planned: used + (growth[at] ?? 0), limit }];
  });
}

/**
 * Returns how much a partly applied plan has yet to charge to a quota. Stops are not subtracted, because they may never
 * be written. Replacements count from the start, so no other job can take the quota that an update frees by stopping
 * its old allocations.
 */
export function pendingCharge(store: Store, quota: QuotaAccount, plan: Plan, appliedPlacements: number): Charge {
  if (!plan.job || !quota.namespaces.has(plan.job.namespace)) return [];
  const sum = placementCharge(quota, plan.job, plan.placed, appliedPlacements);
  for (const change of inPlaceChanges(store, quota, plan.job, plan.moved))
    addCharge(
      sum,
      change.map((amount) => Math.max(0, amount)),
      1,
    );
  return sum;
}

function growthOf(store: Store, quota: QuotaAccount, { job, placed, stopped, moved }: Plan): Charge {
  if (!job) return [];
  const sum = placementCharge(quota, job, placed, 0);
  for (const change of inPlaceChanges(store, quota, job, moved)) addCharge(sum, change, 1);
  const slots = stopped.map(({ slot }) => slot);
  for (const [old, count] of liveVersions(store, slots)) addCharge(sum, quota.chargeOf(old.job, old.group), -count);
  return sum;
}

function placementCharge(quota: QuotaAccount, current: Job, placed: Plan["placed"], skipped: number): number[] {
  const sum: number[] = [];
  let end = 0;
  for (const { job = current, group, placements } of placed) {
    end += placements.length;
    if (end > skipped) addCharge(sum, quota.chargeOf(job, group), Math.min(placements.length, end - skipped));
  }
  return sum;
}

/**
 * Returns how in-place updates change the charge, for each old group version. Such an update affects the charge if it
 * changes the node pool of the job or the lifecycle of a task.
 */
function inPlaceChanges(store: Store, quota: QuotaAccount, job: Job, moved: readonly number[]): Charge[] {
  return [...liveVersions(store, moved)].map(([old, count]) => {
    const before = quota.chargeOf(old.job, old.group);
    const after = quota.chargeOf(job, groupOf(job, old.group.name) ?? old.group);
    return after.map((amount, at) => count * (amount - (before[at] ?? 0)));
  });
}

function liveVersions({ allocations }: Store, slots: readonly number[]): Map<GroupVersion, number> {
  const counts = new Map<GroupVersion, number>();
  for (const slot of slots) {
    const version = allocations.versionAt(slot);
    if (allocations.isLiveAt(slot)) counts.set(version, (counts.get(version) ?? 0) + 1);
  }
  return counts;
}
