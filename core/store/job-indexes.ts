import { isParent, isScheduled, isSystemJob, type Job } from "#core/model";
import { rowKey } from "./row-table.ts";

/** Secondary indexes of the jobs, for lookups without an id. They are derived from the job table. */
export class JobIndexes {
  /** The system jobs that are not stopped. */
  readonly system = new Set<string>();
  /** The periodic jobs that are launched by their schedules. */
  readonly scheduled = new Set<string>();
  /** The jobs that have a scaling policy and are not stopped. The policies of a child belong to its parent. */
  readonly scaling = new Set<string>();
  /** The keys of dispatched jobs, by namespace, parent job and idempotency token. */
  readonly #dispatched = new Map<string, string>();

  put(job: Job): void {
    const { namespace, id, stop, parentId, taskGroups } = job;
    const key = rowKey(namespace, id);
    include(this.system, key, isSystemJob(job) && !stop && !isParent(job));
    include(this.scheduled, key, isScheduled(job));
    include(this.scaling, key, !stop && parentId === "" && (taskGroups ?? []).some(({ scaling }) => scaling !== null));
    if (job.dispatchIdempotencyToken !== "")
      this.#dispatched.set(rowKey(namespace, parentId, job.dispatchIdempotencyToken), key);
  }

  delete({ namespace, id, parentId, dispatchIdempotencyToken }: Job): void {
    for (const keys of [this.system, this.scheduled, this.scaling]) keys.delete(rowKey(namespace, id));
    if (dispatchIdempotencyToken !== "") this.#dispatched.delete(rowKey(namespace, parentId, dispatchIdempotencyToken));
  }

  dispatched(namespace: string, parentId: string, token: string): string | undefined {
    return this.#dispatched.get(rowKey(namespace, parentId, token));
  }
}

function include(keys: Set<string>, key: string, isIncluded: boolean): void {
  if (isIncluded) keys.add(key);
  else keys.delete(key);
}
