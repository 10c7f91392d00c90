import type { AllocDeploymentStatus, Allocation } from "#core/model";

/**
 * Returns the health of an allocation after an update from the servers. Their value wins if they have one; otherwise
 * this node's value applies. If they have reset the health because the job has new checks, it is judged afresh.
 */
export function knownHealth(here: Allocation, sent: Allocation, nowMs: number): AllocDeploymentStatus | null {
  const [ours, theirs] = [here.deploymentStatus, sent.deploymentStatus];
  if (theirs !== null && theirs.healthy !== null) return theirs;
  const isOtherRollout = sent.deploymentId !== here.deploymentId;
  if (theirs !== null && isOtherRollout && ours !== null) return { ...theirs, timestampMs: nowMs };
  return ours ?? theirs;
}
