import { describeMissing, missingFeatures } from "#core/features";
import type { Job, Task, TaskGroup } from "#core/model";

/**
 * Lists the features that a task needs and this version of Drover lacks, with their places in the job. Such a task must
 * not start, because it would run as if it had not asked for them. Whether this node has the driver is checked
 * elsewhere.
 */
export function notActedOn(job: Job, group: TaskGroup, task: Task): string[] {
  const onlyThisTask = { ...job, taskGroups: [{ ...group, tasks: [task] }] };
  return missingFeatures(onlyThisTask, () => true)
    .filter(({ effect, group: name }) => effect === "fails" && name !== undefined)
    .map((missing) => {
      const advice = missing.explanation === undefined ? "" : `, because it ${missing.explanation}`;
      return `this version does not act on ${describeMissing(missing, job.id)}${advice}`;
    });
}
