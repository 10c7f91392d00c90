import type { Job, TaskGroup } from "#core/model";
import { groupOf, type Store } from "#core/store";
import type { Place } from "./placements.ts";
import type { GroupPlan } from "./reconcile.ts";

/** New allocations that run the same version of a group. */
export interface PlaceBatch {
  readonly group: TaskGroup;
  /** The version of the job, if it is not the one being scheduled. */
  readonly job: Job | undefined;
  /** Canaries that run an earlier version of the job are the baseline of a progressive deployment. */
  readonly isCanary: boolean;
  readonly places: readonly Place[];
}

/**
 * Partitions a group's new allocations by job version, and puts canaries into a separate batch. Usually all allocations
 * run the version being scheduled.
 */
export function batchesOf({ allocations }: Store, plan: GroupPlan): PlaceBatch[] {
  const { group, place, canaries, destructive, baseline } = plan;
  const replacing = destructive.map((slot) => ({ nameIndex: allocations.columns.nameIndex.get(slot), previous: slot }));
  const earlier = new Set<Job>();
  for (const { job } of place) if (job) earlier.add(job);
  const current = (earlier.size === 0 ? place : place.filter(({ job }) => job === undefined)).concat(replacing);
  const batches = [
    { group, job: undefined, isCanary: false, places: current },
    { group, job: undefined, isCanary: true, places: canaries.filter(({ job }) => !job) },
    {
      group: (baseline && groupOf(baseline.job, group.name)) ?? group,
      job: baseline?.job,
      isCanary: true,
      places: canaries.filter(({ job }) => job),
    },
    ...[...earlier].map((job) => ({
      group: groupOf(job, group.name) ?? group,
      job,
      isCanary: false,
      places: place.filter((each) => each.job === job),
    })),
  ];
  return batches.filter(({ places }) => places.length > 0);
}
