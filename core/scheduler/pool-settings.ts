import type { Job, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import type { Algorithm } from "./score.ts";

/** Returns the algorithm for the jobs of a node pool. The pool's own setting overrides that of the region. */
export function algorithmOf({ nodePools, schedulerConfiguration: region }: Store, pool: string): Algorithm {
  const own = nodePools.get(pool)?.schedulerConfiguration?.schedulerAlgorithm;
  return (own || region?.schedulerAlgorithm) === "spread" ? "spread" : "binpack";
}

/** Whether the jobs of a node pool may use `memory_max`. The pool's own setting overrides that of the region. */
export function allowsOversubscription({ nodePools, schedulerConfiguration: region }: Store, pool: string): boolean {
  const own = nodePools.get(pool)?.schedulerConfiguration?.memoryOversubscriptionEnabled;
  return own ?? region?.memoryOversubscriptionEnabled ?? false;
}

export function isMemoryMaxDenied(store: Store, { nodePool }: Job, { tasks }: TaskGroup): boolean {
  const isAsked = (tasks ?? []).some(({ resources }) => (resources?.memoryMaxMb ?? 0) !== 0);
  return isAsked && !allowsOversubscription(store, nodePool);
}
