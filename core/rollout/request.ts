import type { FailureMode } from "#core/model";
import type { JobWish } from "./messages.ts";

/** A change of a job in several regions, as the coordinator receives it. */
export interface RolloutRequest {
  readonly wish: JobWish;
  /** The regions that are to run the job, in the order of their turns. A global stop has none. */
  readonly targets: readonly string[];
  readonly maxParallel: number;
  readonly onFailure: FailureMode;
  readonly noShutdownDelay: boolean;
  /** The modify index that the job must have in each of these regions. 0 means that it must not exist. */
  readonly checkIndexes: ReadonlyMap<string, number>;
}

export interface RolloutAccepted {
  readonly rolloutId: string;
  /** The evaluation in the coordinator's region, or an empty string if there is none. */
  readonly evalId: string;
  readonly index: number;
  readonly jobModifyIndex: number;
  readonly warnings: readonly string[];
}
