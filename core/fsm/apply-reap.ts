import { ok, type Result } from "#core/base";
import { isDeploymentActive, isEvaluationOver } from "#core/model";
import type { Store } from "#core/store";
import { deleteJob } from "./apply-jobs.ts";
import { removeNode } from "./apply-volumes.ts";
import type { Reap } from "./commands.ts";
import type { Applying, Outcome } from "./outcome.ts";
import { cancelDeployment, STOPPED } from "./put-deployment.ts";

/** Deletes the rows that the garbage collector has selected, except those that have come into use again since. */
export function applyReap(applying: Applying, reap: Reap): Result<Outcome> {
  const { store } = applying;
  for (const id of reap.allocationIds ?? []) reapAllocation(store, id);
  for (const id of reap.evaluationIds ?? []) {
    const evaluation = store.evaluations.get(id);
    if (evaluation && isEvaluationOver(evaluation)) store.deleteEvaluation(evaluation);
  }
  for (const { namespace, id, modifyIndex } of reap.jobs ?? []) {
    const job = store.job(namespace, id);
    if (job?.modifyIndex !== modifyIndex) continue;
    cancelDeployment(applying, namespace, id, STOPPED);
    deleteJob(applying, job);
  }
  for (const id of reap.nodeIds ?? []) reapNode(applying, id);
  for (const id of reap.deploymentIds ?? []) reapDeployment(store, id);
  return ok({});
}

function reapAllocation(store: Store, id: string): void {
  const slot = store.allocations.slotOf(id);
  if (slot !== undefined && !store.allocations.isLiveAt(slot)) store.deleteAllocation(slot);
}

function reapDeployment(store: Store, id: string): void {
  const deployment = store.deployments.get(id);
  const isUsed = store.allocations.deployments.find(id) !== undefined;
  if (deployment && !isDeploymentActive(deployment) && !isUsed) store.deleteDeployment(deployment);
}

function reapNode(applying: Applying, id: string): void {
  const { store } = applying;
  const slot = store.nodes.slotOf(id);
  if (slot !== undefined && store.nodes.columns.liveAllocations.get(slot) === 0) removeNode(applying, id);
}
