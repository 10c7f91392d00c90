import { type Evaluation, isHeldByQuotaAlone } from "#core/model";
import {
  type ChangeSet,
  hasTooManyEndedAllocations,
  isHeldByEndedAllocations,
  type JobCounts,
  rowKey,
  type Store,
} from "#core/store";
import { QuotaWaiters } from "./quota-waiters.ts";
import { NewRoom, type RoomGain } from "./room.ts";

/** The maximum number of jobs for which `BlockedEvaluations` remembers when an allocation last ended. */
const JOBS_MAX = 1000;

/** The result of `BlockedEvaluations.block`. */
export interface Blocking {
  /** Older evaluations of the same job. They are no longer needed. */
  readonly duplicates: readonly Evaluation[];
  /**
   * True if a node gained room after the evaluation was processed and before it was added here. The evaluation must
   * then be tried again at once.
   */
  readonly missedRoom: boolean;
}

/**
 * Evaluations that wait for room, at most one for each job. An evaluation continues when a node gains room that may be
 * enough for it.
 */
export class BlockedEvaluations {
  readonly #byJob = new Map<string, Evaluation>();
  /** The subset of `#byJob` that waits for room on a node, and not just for a quota. */
  readonly #roomWaiters = new Map<string, Evaluation>();
  readonly #quotaWaiters = new QuotaWaiters();
  /**
   * The index at which each node last gained room, by the node's slot. An evaluation with an older snapshot has not
   * seen that room.
   */
  readonly #nodes = new Map<number, number>();
  /** The index at which an allocation of each job last ended, in ascending order. */
  readonly #jobs = new Map<JobCounts, number>();
  /** The highest index that was dropped from `#jobs`. */
  #forgottenIndex = 0;

  get size(): number {
    return this.#byJob.size;
  }

  block(evaluation: Evaluation, store: Store): Blocking {
    const key = rowKey(evaluation.namespace, evaluation.jobId);
    const known = this.#byJob.get(key);
    if (needsRoom(evaluation) && this.#missedRoom(evaluation, store)) return { duplicates: [], missedRoom: true };
    if (known && known.snapshotIndex > evaluation.snapshotIndex) return { duplicates: [evaluation], missedRoom: false };
    this.#remove(key);
    this.#byJob.set(key, evaluation);
    if (needsRoom(evaluation)) this.#roomWaiters.set(key, evaluation);
    this.#quotaWaiters.add(evaluation);
    return { duplicates: known && known.id !== evaluation.id ? [known] : [], missedRoom: false };
  }

  /** Removes and returns the evaluations that may find enough room now. */
  unblock(gain: RoomGain, store: Store): Evaluation[] {
    this.#remember(gain);
    const room = new NewRoom(store, gain);
    const woken: Evaluation[] = [];
    for (const [key, evaluation] of this.#roomWaiters) {
      if (!room.mayHelp(evaluation)) continue;
      this.#remove(key);
      woken.push(evaluation);
    }
    return woken;
  }

  /**
   * Removes and returns the evaluations that were blocked because their plans kept conflicting with other plans. These
   * evaluations did not lack room, so there may never be a node change that wakes them.
   */
  unblockConflicts(): Evaluation[] {
    const woken = [...this.#byJob].filter(([, evaluation]) => evaluation.triggeredBy === "max-plan-attempts");
    for (const [key] of woken) this.#remove(key);
    return woken.map(([, evaluation]) => evaluation);
  }

  /** Removes and returns the evaluations whose namespaces no longer have too many ended allocations. */
  unblockAfterCollection(store: Store): Evaluation[] {
    const isFree = (each: Evaluation): boolean =>
      awaitsCollection(each) && !hasTooManyEndedAllocations(store, each.namespace);
    return this.#removeAll([...this.#byJob.values()].filter(isFree));
  }

  /** Removes and returns the evaluations for which a log entry has made room in their quotas. */
  unblockByQuota({ rows }: ChangeSet, store: Store): Evaluation[] {
    const quotas = rows.filter(({ table }) => table === "quota_usage");
    return this.#removeAll(quotas.flatMap(({ id }) => this.#quotaWaiters.choose(store, id)));
  }

  /**
   * Removes and returns further evaluations whose quotas still have room. With `isThorough`, it checks every quota,
   * even one whose usage has not changed. This recovers room that was set aside for a plan that was never written.
   */
  unblockUnusedQuota(store: Store, isThorough: boolean): Evaluation[] {
    return this.#removeAll(this.#quotaWaiters.chooseAgain(store, isThorough));
  }

  /** Removes the evaluation of a job that was deregistered or has a newer evaluation. */
  untrack(namespace: string, jobId: string): void {
    this.#remove(rowKey(namespace, jobId));
  }

  /** Removes an evaluation that was deleted. */
  forget({ id, namespace, jobId }: Pick<Evaluation, "id" | "namespace" | "jobId">): void {
    if (this.#byJob.get(rowKey(namespace, jobId))?.id === id) this.untrack(namespace, jobId);
  }

  #removeAll(evaluations: Evaluation[]): Evaluation[] {
    for (const { namespace, jobId } of evaluations) this.untrack(namespace, jobId);
    return evaluations;
  }

  #remove(key: string): void {
    const known = this.#byJob.get(key);
    if (known) this.#quotaWaiters.delete(known);
    this.#roomWaiters.delete(key);
    this.#byJob.delete(key);
  }

  #remember({ index, nodes, jobs }: RoomGain): void {
    for (const node of nodes) this.#nodes.set(node, index);
    for (const job of jobs) {
      this.#jobs.delete(job);
      this.#jobs.set(job, index);
    }
    for (const [job, lastIndex] of this.#jobs) {
      if (this.#jobs.size <= JOBS_MAX) return;
      this.#jobs.delete(job);
      this.#forgottenIndex = lastIndex;
    }
  }

  /** Whether a node gained room after the evaluation had looked at the nodes. */
  #missedRoom(evaluation: Evaluation, store: Store): boolean {
    const { snapshotIndex } = evaluation;
    if (this.#forgottenIndex > snapshotIndex) return true;
    const [nodes, jobs] = [since(this.#nodes, snapshotIndex), since(this.#jobs, snapshotIndex)];
    return nodes.size + jobs.size > 0 && new NewRoom(store, { nodes, jobs }).mayHelp(evaluation);
  }
}

/** Whether an evaluation waits for room on a node, and not just for its quota. */
function needsRoom(evaluation: Evaluation): boolean {
  const { quotaLimitReached, failedTgAllocs } = evaluation;
  const isLimited = quotaLimitReached !== "" || awaitsCollection(evaluation);
  return !isLimited || !failedTgAllocs || !Object.values(failedTgAllocs).every(isHeldByQuotaAlone);
}

function awaitsCollection({ failedTgAllocs }: Evaluation): boolean {
  return Object.values(failedTgAllocs ?? {}).some(isHeldByEndedAllocations);
}

function since<T>(indexes: ReadonlyMap<T, number>, snapshotIndex: number): Set<T> {
  const found = new Set<T>();
  for (const [key, index] of indexes) if (index > snapshotIndex) found.add(key);
  return found;
}
