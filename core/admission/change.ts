import type { Job } from "#core/model";

/**
 * The operations that admission policies check. Planning, validating and starting a job count as `register`. `launch`
 * is the forced launch of a periodic job.
 */
export const jobOperations = ["register", "revert", "scale", "dispatch", "launch"] as const;

export interface JobChange {
  readonly operation: (typeof jobOperations)[number];
  /** The job as it would be stored. */
  readonly job: Job;
  /** The job as it is stored now. For a dispatch or a launch, this is the parent. */
  readonly previous: Job | undefined;
}

/** Describes the caller to the rules. It never contains a secret, because error messages of rules may quote it. */
export interface Requester {
  readonly kind: string;
  readonly name: string;
  readonly roles: readonly string[];
  readonly policies: readonly string[];
  readonly isManagement: boolean;
}
