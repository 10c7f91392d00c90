import { deploymentStateOf } from "#core/model";
import type { Store } from "./store.ts";

/** Whether an allocation was started by a progressive deployment in the old version, for comparison with its canaries. */
export function isBaselineAt({ allocations, deployments }: Store, slot: number): boolean {
  const id = allocations.deployments.at(allocations.columns.deployment.get(slot));
  const deployment = id === "" ? undefined : deployments.get(id);
  if (!deployment || deployment.jobVersion === allocations.jobAt(slot).version) return false;
  return Boolean(deploymentStateOf(deployment, allocations.groupAt(slot))?.progressive);
}
