import { type Allocation, isSystemJob, type TaskGroup } from "#core/model";
import type { AllocRunner } from "#client/alloc";

export function groupIn({ job, taskGroup }: Allocation): TaskGroup | undefined {
  return job?.taskGroups?.find(({ name }) => name === taskGroup);
}

/** Whether a node can run only one allocation of this group at a time. */
export function needsNodeAlone(allocation: Allocation): boolean {
  if (allocation.job && isSystemJob(allocation.job)) return true;
  return groupIn(allocation)?.networks?.some(({ reservedPorts }) => (reservedPorts ?? []).length > 0) ?? false;
}

/** Whether `runner` belongs to the same group as `next`, and has to end but has not ended yet. */
export function isInTheWayOf(runner: AllocRunner, next: Allocation): boolean {
  const { id, namespace, jobId, taskGroup } = runner.allocation;
  const isSameGroup = namespace === next.namespace && jobId === next.jobId && taskGroup === next.taskGroup;
  return isSameGroup && id !== next.id && !runner.isDone && (runner.isStopping || !runner.isWanted);
}
