import { hasStickyDisk, hostVolumeRequests, isSystemJob, type Job } from "#core/model";
import type { Store } from "#core/store";
import { TextSearch } from "./constraint.ts";
import type { GroupPlan } from "./reconcile.ts";
import { Residence } from "./residence.ts";
import { filterInSteps, type Steps } from "./steps.ts";

/**
 * Returns the groups in the order in which they are placed. An update frees the resources of all groups at once, so a
 * group that can run anywhere could take the only node that suits another. To prevent that, groups with host volumes
 * come first, then those with sticky disks. In an update, ties go to the group with the fewest suitable nodes.
 */
export function* placingOrder<T extends GroupPlan>(
  store: Store,
  job: Job,
  plans: readonly T[],
  candidates: readonly number[],
): Steps<T[]> {
  const placing = plans.filter(
    ({ place, canaries, destructive }) => place.length + canaries.length + destructive.length > 0,
  );
  const choices = new Map<T, number>();
  if (!isSystemJob(job) && placing.length > 1 && placing.some(({ destructive }) => destructive.length > 0)) {
    // Counting gets its own `TextSearch`, so that it does not use up the search budget of the placements.
    const residence = new Residence(store, job, new TextSearch(store.nodes.size));
    for (const plan of placing) {
      yield;
      choices.set(plan, (yield* filterInSteps(candidates, residence.suitability(plan.group))).length);
    }
  }
  return plans.toSorted(
    (one, other) => tiesOf(other) - tiesOf(one) || (choices.get(one) ?? 0) - (choices.get(other) ?? 0),
  );
}

/** Returns how strongly a group is bound to particular nodes: 2 for host volumes, 1 for a sticky disk, or else 0. */
function tiesOf({ group }: GroupPlan): number {
  return hostVolumeRequests(group).length > 0 ? 2 : Number(hasStickyDisk(group));
}
