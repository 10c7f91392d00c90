import { isDeploymentActive, type RolloutRecord } from "#core/model";
import type { Store } from "#core/store";

/**
 * Whether a record is no longer needed. It stays as long as its job is a multi-region job, and until every region that
 * is still among the `known` ones has finished its part.
 */
export function isCollectable({ rollouts }: Store, record: RolloutRecord, known: readonly string[]): boolean {
  const { namespace, jobId, claims, rollout } = record;
  if (claims?.length || rollouts.newestJob(namespace, jobId)?.multiregion) return false;
  return !rollout?.regions?.some((part) => isDeploymentActive(part) && known.includes(part.name));
}
