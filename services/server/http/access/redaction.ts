/** Removes what a caller may not read from answers that are about one job but mention other things. */
import type { Caller } from "#core/acl";
import type { GroupExplanation, Job, JobPlanResponse, StoredVariable } from "#core/model";

/**
 * Removes the nodes from placement explanations unless the caller may read nodes. The counts of obstacles remain,
 * because the caller can also see them in the evaluations of the job.
 */
export function redactedGroups(
  groups: readonly GroupExplanation[] | null,
  { permissions }: Caller,
): readonly GroupExplanation[] | null {
  return groups === null || permissions.inRegion("node:read")
    ? groups
    : groups.map((group) => ({ ...group, nodes: [] }));
}

export function redactedPlan(plan: JobPlanResponse, caller: Caller): JobPlanResponse {
  const { annotations, explanations } = plan;
  const readable = annotations?.preemptedAllocs?.filter(({ namespace }) =>
    caller.permissions.inNamespace(namespace, "read-job"),
  );
  return {
    ...plan,
    annotations: annotations && { ...annotations, preemptedAllocs: readable ?? null },
    explanations: redactedGroups(explanations, caller),
  };
}

/**
 * Removes the id of the lock unless the caller has a management token, because anyone with that id can act as the
 * holder.
 */
export function redactedVariable(stored: StoredVariable, { permissions }: Caller): StoredVariable {
  return stored.lock === null || permissions.isManagement ? stored : { ...stored, lock: { ...stored.lock, id: "" } };
}

/**
 * Removes the groups and the payload unless the caller may read the job. Otherwise, a filter on the list of jobs could
 * reveal the settings of tasks letter by letter.
 */
export function redactedJob(job: Job, { permissions }: Caller): Job {
  return permissions.inNamespace(job.namespace, "read-job") ? job : { ...job, taskGroups: null, payload: null };
}
