/** Builds the job that a request would produce, so that admission policies can check it. */
import type { JobChange } from "#core/admission";
import { dispatchedFields, withCount, withPreserved } from "#core/fsm";
import type { Job } from "#core/model";
import type { Dispatch } from "./launch.ts";
import type { Scaling } from "./scale.ts";

export function registrationChange(
  previous: Job | undefined,
  sent: Parameters<typeof withPreserved>[0],
  operation: "register" | "revert",
): JobChange {
  return { operation, job: previous ? withPreserved(sent, previous) : sent.job, previous };
}

export function scalingChange(previous: Job | undefined, { group, count }: Scaling): JobChange | undefined {
  if (previous === undefined || count === null) return undefined;
  return { operation: "scale", job: withCount(previous, group, count), previous };
}

/** Describes a dispatch. The id of the child is not chosen yet, so the policies see the id of its parent. */
export function dispatchChange(previous: Job | undefined, request: Dispatch): JobChange | undefined {
  if (previous === undefined) return undefined;
  return {
    operation: "dispatch",
    job: { ...previous, ...dispatchedFields(previous, request), parentId: previous.id },
    previous,
  };
}

export function launchChange(previous: Job | undefined): JobChange | undefined {
  return previous && { operation: "launch", job: { ...previous, parentId: previous.id }, previous };
}

/**
 * Describes a request that marks a version as stable or unstable. Such a request determines the version to which a
 * failed rollout reverts, and automatic reverts are not checked against policies. The request is therefore checked as
 * if it were a revert to that version. `versions` begins with the newest.
 */
export function stabilityChange(
  versions: readonly Job[],
  { version, stable }: Pick<Job, "version" | "stable">,
): JobChange | undefined {
  const job = versions.find((each) => (stable ? each.version === version : each.stable && each.version < version));
  return job && { operation: "revert", job, previous: versions[0] };
}
