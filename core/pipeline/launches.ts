import { Heap } from "#core/base";
import type { DueLaunch } from "#core/fsm";
import { isScheduled, type Job } from "#core/model";
import { dueLaunchMs, isLaunchEnding, jobBytes, rowKey, type Store } from "#core/store";

/** The maximum number of launches in one log entry. */
const AT_ONCE_MAX = 200;

/**
 * One call of `takeDue` loads jobs with about this many cron expressions, and returns launches with as many. Each
 * expression takes up to 0.3 ms, and is evaluated again after every launch of its job.
 */
const EXPRESSIONS_MAX = 500;

/** One call of `takeDue` returns launches whose jobs have about this size, because each launch stores a copy. */
const BYTES_MAX = 8 * 1024 * 1024;

interface Next extends Omit<DueLaunch, "evaluationId"> {
  readonly key: string;
}

/**
 * Tracks the next launch of each periodic job. The times are derived from the state, so a new leader continues where
 * the previous one stopped. A changed launch leaves its old entry in the heap, where `takeDue` skips it.
 */
export class Launches {
  readonly #next = new Map<string, Next>();
  readonly #heap = new Heap<Next>((left, right) => left.launchMs < right.launchMs);
  /** The jobs that `start` has found and `takeDue` has not read yet. */
  #unread: Pick<Job, "namespace" | "id">[] = [];

  /** Lists all periodic jobs in the state. `takeDue` then computes their next launches in batches. */
  start(store: Store): void {
    this.#unread = store.scheduledJobs();
  }

  /** Finds the next launch of a job. Call it whenever its row in the table of launches has changed. */
  update(store: Store, namespace: string, jobId: string, nowMs: number): void {
    const key = rowKey(namespace, jobId);
    this.#next.delete(key);
    const job = store.job(namespace, jobId);
    if (!job || !isScheduled(job)) return;
    const afterMs = store.periodicLaunch(namespace, jobId)?.decidedUntilMs ?? 0;
    const launchMs = dueLaunchMs(store, job, nowMs);
    if (launchMs !== undefined) this.#add({ key, namespace, jobId, launchMs, afterMs, isForced: false });
  }

  /**
   * Removes and returns the launches that are due. A job that has missed several launches is launched once. A launch
   * that would overlap with tasks that are still ending stays due, and so does one whose namespace has no room for it.
   */
  takeDue(store: Store, nowMs: number, jobBytesMax?: number): Next[] {
    this.#readSome(store, nowMs);
    let [expressions, bytes] = [0, 0];
    const [due, held]: [Next[], Next[]] = [[], []];
    for (let next = this.#heap.peek(); next !== undefined && next.launchMs <= nowMs; next = this.#heap.peek()) {
      if (due.length === AT_ONCE_MAX || expressions >= EXPRESSIONS_MAX || bytes >= BYTES_MAX) break;
      this.#heap.pop();
      if (this.#next.get(next.key) !== next) continue;
      this.#next.delete(next.key);
      const job = store.job(next.namespace, next.jobId);
      if (job && (!store.jobSizes.hasRoom(job.namespace, "job", jobBytesMax) || isLaunchEnding(store, job))) {
        held.push(next);
        continue;
      }
      expressions += expressionCountOf(job);
      bytes += job ? jobBytes(job) : 0;
      due.push(next);
    }
    this.putBack(held);
    return due;
  }

  /** Requeues launches that could not be written, unless their jobs have changed since. */
  putBack(launches: readonly Next[]): void {
    for (const launch of launches) if (!this.#next.has(launch.key)) this.#add(launch);
  }

  #readSome(store: Store, nowMs: number): void {
    let [count, expressions] = [0, 0];
    for (const { namespace, id } of this.#unread) {
      if (expressions >= EXPRESSIONS_MAX) break;
      count++;
      expressions += expressionCountOf(store.job(namespace, id));
      this.update(store, namespace, id, nowMs);
    }
    this.#unread.splice(0, count);
  }

  #add(next: Next): void {
    this.#next.set(next.key, next);
    this.#heap.push(next);
  }
}

function expressionCountOf(job: Job | undefined): number {
  return Math.max(1, job?.periodic?.specs?.length ?? 0);
}
