import type { Job, Namespace, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import { matchesAny } from "./candidates.ts";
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

/**
 * Whether a namespace lets jobs use a node pool. Its default pool is always allowed. Denying any pool also denies
 * `all`, which includes the nodes of that pool.
 */
export function allowsPool(namespace: Namespace | undefined, pool: string): boolean {
  const rules = namespace?.nodePoolConfiguration;
  if (!rules || pool === (rules.default || "default")) return true;
  if (rules.allowed)
    return pool === "all"
      ? rules.allowed.some((name) => name === "all" || name === "*")
      : matchesAny(pool, rules.allowed);
  return !rules.denied?.length || (pool !== "all" && !matchesAny(pool, rules.denied));
}

/** Whether the `consul` or `vault` block of a namespace lets jobs use a cluster. */
export function allowsCluster(rules: Namespace["consulConfiguration"] | undefined, cluster: string): boolean {
  if (!rules || cluster === "default") return true;
  return rules.allowed ? matchesAny(cluster, rules.allowed) : !matchesAny(cluster, rules.denied ?? []);
}
