/** Keeps a region's local changes to a job from conflicting with the job's rollouts across regions. */
import { isDeploymentActive, type RolloutRecord } from "#core/model";
import type { Store } from "#core/store";
import type { Applying } from "./outcome.ts";
import { putDeployment } from "./put-deployment.ts";

export function putRecord({ store, index, timeMs }: Applying, record: RolloutRecord): void {
  store.rollouts.put({ ...record, modifyIndex: index, modifyTimeMs: timeMs });
}

/**
 * Returns the number for a version that this region creates alone, such as an automatic revert. The regions cannot
 * coordinate here, so they use disjoint numbers: with n regions sorted by name, region i takes only versions that equal
 * i modulo n.
 */
export function nextLocalVersion({ rollouts }: Store, namespace: string, jobId: string): number {
  const lowest = rollouts.highestVersion(namespace, jobId) + 1;
  const record = rollouts.get(namespace, jobId);
  if (!record?.rollout || !rollouts.newestJob(namespace, jobId)?.multiregion) return lowest;
  const names = (record.rollout.regions ?? []).map(({ name }) => name).sort();
  return lowest + ((names.indexOf(record.region) - (lowest % names.length) + names.length) % names.length);
}

/**
 * Ends this region's part in the rollouts of a job, because a newer local change must not be overwritten by a version
 * that was waiting. The leader then tells the other regions.
 */
export function withdraw(applying: Applying, namespace: string, jobId: string, statusDescription: string): void {
  const { rollouts } = applying.store;
  const record = rollouts.get(namespace, jobId);
  if (!record) return;
  const deployment = rollouts.deploymentOf(namespace, jobId);
  if (deployment && isDeploymentActive(deployment))
    putDeployment(applying, { ...deployment, status: "cancelled", statusDescription });
  const claims = (record.claims ?? []).map(({ rollout }) => ({ rollout, job: null, submission: null }));
  putRecord(applying, { ...record, staged: null, submission: null, claims });
}
