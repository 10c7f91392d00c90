import type { AllocationPlacement, AllocMetric, Job, TaskGroup } from "#core/model";
import type { NodeScores, Usage } from "#core/store";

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
