import type { ClientStatus, Job } from "#core/model";
import type { GroupVersion, Store } from "#core/store";
import type { VariableDecision } from "#core/variables";

/** The answer for the caller who proposed a command, in addition to the index of its entry. */
export interface Outcome {
  readonly jobModifyIndex?: number;
  /** The job that a launch or a dispatch has created, or that an earlier dispatch with the same token created. */
  readonly child?: Pick<Job, "id" | "createIndex">;
  /** The number of placements in a plan that were refused, for example because their node or job no longer exists. */
  readonly refusedPlacements?: number;
  readonly decision?: VariableDecision;
  /** The state that replaces the current one. */
  readonly restored?: Store;
}

/** The context of the log entry that is being applied. */
export interface Applying {
  readonly store: Store;
  readonly index: number;
  readonly timeMs: number;
  /** Asks for the status of the job to be computed again at the end of the entry. */
  touchJob(namespace: string, jobId: string): void;
  /**
   * Moves an allocation of the group from one status to another in the summary of its job, and asks for the status of
   * the job to be computed again. `from` is null for a new allocation.
   */
  noteStatusChange(version: GroupVersion, from: ClientStatus | null, to: ClientStatus): void;
  /** Subtracts an allocation from the counts of its deployment before it changes (-1), or adds it again afterwards (1). */
  countHealth(slot: number, change: 1 | -1): void;
  /** Adds an allocation to the canaries of its deployment. */
  addCanary(slot: number): void;
}
