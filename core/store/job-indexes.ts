import { isParent, isScheduled, isSystemJob, type Job, type ScalingPolicy } from "#core/model";
import { rowKey, RowTable } from "./row-table.ts";

/** A scaling policy with the namespace and the indexes of its job. */
export type JobScalingPolicy = ScalingPolicy & { readonly namespace: string };

/** Secondary indexes of the jobs, for lookups without an id. They are derived from the job table. */
export class JobIndexes {
  /** The system jobs that are not stopped. */
  readonly system = new Set<string>();
  /** The periodic jobs that are launched by their schedules. */
  readonly scheduled = new Set<string>();
  /**
   * The scaling policies of the jobs that are not stopped, by id. Child jobs are left out, because their policies are
   * copies of their parent's.
   */
  readonly scaling = new RowTable<JobScalingPolicy>();
  readonly #scalingKeysOfJob = new Map<string, readonly string[]>();
  /** The keys of dispatched jobs, by namespace, parent job and idempotency token. */
  readonly #dispatched = new Map<string, string>();

  put(job: Job): void {
    const { namespace, id, stop, parentId } = job;
    const key = rowKey(namespace, id);
    include(this.system, key, isSystemJob(job) && !stop && !isParent(job));
    include(this.scheduled, key, isScheduled(job));
    this.#setScaling(key, !stop && parentId === "" ? policiesOf(job) : []);
    if (job.dispatchIdempotencyToken !== "")
      this.#dispatched.set(rowKey(namespace, parentId, job.dispatchIdempotencyToken), key);
  }

  delete({ namespace, id, parentId, dispatchIdempotencyToken }: Job): void {
    for (const keys of [this.system, this.scheduled]) keys.delete(rowKey(namespace, id));
    this.#setScaling(rowKey(namespace, id), []);
    if (dispatchIdempotencyToken !== "") this.#dispatched.delete(rowKey(namespace, parentId, dispatchIdempotencyToken));
  }

  dispatched(namespace: string, parentId: string, token: string): string | undefined {
    return this.#dispatched.get(rowKey(namespace, parentId, token));
  }

  /** Replaces a job's policies. Their keys include the job, because a copied job may have the original's policy ids. */
  #setScaling(jobKey: string, policies: readonly JobScalingPolicy[]): void {
    for (const key of this.#scalingKeysOfJob.get(jobKey) ?? []) this.scaling.delete(key);
    const keys = policies.map(({ id }, at) => rowKey(id, jobKey, String(at)));
    for (const [at, policy] of policies.entries()) this.scaling.set(keys[at] as string, policy);
    if (keys.length > 0) this.#scalingKeysOfJob.set(jobKey, keys);
    else this.#scalingKeysOfJob.delete(jobKey);
  }
}

function policiesOf({ namespace, createIndex, jobModifyIndex: modifyIndex, taskGroups }: Job): JobScalingPolicy[] {
  return (taskGroups ?? []).flatMap(({ scaling }) =>
    scaling ? { ...scaling, namespace, createIndex, modifyIndex } : [],
  );
}

function include(keys: Set<string>, key: string, isIncluded: boolean): void {
  if (isIncluded) keys.add(key);
  else keys.delete(key);
}
