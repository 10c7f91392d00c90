import { type Allocation, hasStickyDisk, isSystemJob, type TaskGroup } from "#core/model";
import type { AllocRunner } from "#client/alloc";

export function groupIn({ job, taskGroup }: Allocation): TaskGroup | undefined {
  return job?.taskGroups?.find(({ name }) => name === taskGroup);
}

export function isSticky(allocation: Allocation): boolean {
  const group = groupIn(allocation);
  return group !== undefined && hasStickyDisk(group);
}

/**
 * Finds an allocation in the way that the servers have not named as the predecessor. They name none when a stopped job
 * is run again, or when a system job without a sticky disk returns to a node that was down. After a restore, they do not
 * even know the allocations that are newer than the snapshot.
 */
export function unnamedOccupantOf(next: Allocation, runners: Iterable<AllocRunner>): AllocRunner | undefined {
  const isAlone = needsNodeAlone(next);
  if (!isAlone && (groupIn(next)?.disconnect?.stopOnClientAfterNs ?? null) === null) return undefined;
  return [...runners].find((runner) => (isAlone || runner.allocation.name === next.name) && isInTheWayOf(runner, next));
}

/** Whether a node can run only one allocation of this group at a time. */
function needsNodeAlone(allocation: Allocation): boolean {
  if (allocation.job && isSystemJob(allocation.job)) return true;
  return groupIn(allocation)?.networks?.some(({ reservedPorts }) => (reservedPorts ?? []).length > 0) ?? false;
}

/** Whether `runner` belongs to the same group as `next`, and has to end but has not ended yet. */
function isInTheWayOf(runner: AllocRunner, next: Allocation): boolean {
  const { id, namespace, jobId, taskGroup } = runner.allocation;
  const isSameGroup = namespace === next.namespace && jobId === next.jobId && taskGroup === next.taskGroup;
  return isSameGroup && id !== next.id && !runner.isDone && (runner.isStopping || !runner.isWanted);
}
