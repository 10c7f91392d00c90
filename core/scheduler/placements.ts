import type { AllocationPlacement, AllocMetric, Job, RescheduleTracker, TaskGroup } from "#core/model";
import type { NodeScores, Store, Usage } from "#core/store";
import type { Fit, Given } from "./fit.ts";

export interface Place {
  readonly nameIndex: number;
  /** The slot of the allocation that this one replaces. */
  readonly previous: number | undefined;
  /** The earlier version of the job that the allocation must run, if the rollout does not allow the new one yet. */
  readonly job?: Job | undefined;
}

/** A new allocation. Nodes and other allocations are named by their slots. */
export interface PlannedPlacement {
  readonly node: number;
  readonly nameIndex: number;
  /** The resources that the allocation takes from its node. */
  readonly usage: Usage;
  readonly scores: readonly NodeScores[];
  /** The slots of the less important allocations that are evicted to make room. */
  readonly preempted?: readonly number[];
  /** Data that belongs only to this allocation, or null if there is none. */
  readonly placement: AllocationPlacement | null;
}

export interface GroupPlacements {
  readonly group: TaskGroup;
  /** The version of the job to which the group belongs, if it is not the one being scheduled. */
  readonly job?: Job | undefined;
  readonly isCanary?: boolean;
  /** The metric of the first placement. The metrics of the others are almost the same, apart from their scores. */
  readonly metric: AllocMetric;
  readonly placements: readonly PlannedPlacement[];
}

/** Returns the data that belongs only to a new allocation, or null if there is none. */
export function placementFor(
  { allocations }: Store,
  { ignoresMemoryMax }: Fit,
  { shared, cores, devices, preempted = [] }: Given & Pick<PlannedPlacement, "preempted">,
  previous: number | undefined,
  rescheduleTracker: RescheduleTracker | null = null,
): AllocationPlacement | null {
  const isPlain = shared.networks === null && cores.length === 0 && devices === null && previous === undefined;
  if (isPlain && preempted.length === 0 && !ignoresMemoryMax) return null;
  return {
    networks: shared.networks,
    ports: shared.ports,
    taskCores: cores.length === 0 ? null : cores,
    taskDevices: devices,
    previousAllocation: previous === undefined ? "" : allocations.idAt(previous),
    rescheduleTracker,
    preemptedAllocations: preempted.length === 0 ? null : preempted.map((slot) => allocations.idAt(slot)),
    ignoresMemoryMax,
  };
}
