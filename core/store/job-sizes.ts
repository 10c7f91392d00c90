import { err, type Result } from "#core/base";
import { Evaluation, Job, type JobScalingEvents, JobSubmission, ScalingEvent, TaskGroup } from "#core/model";
import { estimatedBytes } from "./memory-estimate.ts";
import { rowKey } from "./row-table.ts";

/** The memory of a job apart from its specification: its summary and its places in the indexes. */
const JOB_BYTES = 1500;
/** The memory of a group's counts in the summary. */
const GROUP_BYTES = 200;
/** A namespace may change its jobs until it uses this many times the room that is left. */
const CHANGE_FACTOR = 3;
/** The share that a namespace gets even if others have used up everything, as they can by stopping their jobs. */
const SHARE_MIN = 0.02;

/** Launches share the groups of their parent, and a new row of scaling events the old events, so each is measured once. */
const measured = new WeakMap<object, number>();

/**
 * Estimates the memory that jobs need with their evaluations and scaling events, by namespace. Versions and launches share
 * most of their objects at first, but count in full, because each has its own copy after a server has loaded a snapshot.
 */
export class JobSizes {
  readonly #namespaces = new Map<string, number>();
  readonly #versions = new Map<string, { holders: number; readonly bytes: number }>();
  #totalBytes = 0;

  replaceVersion(old: Job | undefined, next: Job | undefined): void {
    if (next) this.#hold(next, jobBytes(next));
    if (old) this.release(old);
  }

  /** Counts a version until each call has its `release`. Allocations keep theirs in memory even after a purge. */
  hold(job: Job): void {
    // Every group of a job holds it, so measuring it each time would take quadratic time.
    this.#hold(job, this.#versions.get(keyOf(job))?.bytes ?? jobBytes(job));
  }

  #hold(job: Job, bytes: number): void {
    const key = keyOf(job);
    const known = this.#versions.get(key) ?? { holders: 0, bytes: 0 };
    this.#add(job.namespace, bytes - known.bytes);
    this.#versions.set(key, { holders: known.holders + 1, bytes });
  }

  release(job: Job): void {
    const key = keyOf(job);
    const known = this.#versions.get(key);
    if (!known || --known.holders > 0) return;
    this.#versions.delete(key);
    this.#add(job.namespace, -known.bytes);
  }

  replaceSubmission(old: JobSubmission | undefined, next: JobSubmission | undefined): void {
    this.#replace(old, next, (row) => estimatedBytes(JobSubmission, row));
  }

  replaceEvaluation(old: Evaluation | undefined, next: Evaluation | undefined): void {
    this.#replace(old, next, (row) => estimatedBytes(Evaluation, row));
  }

  replaceEvents(old: JobScalingEvents | undefined, next: JobScalingEvents | undefined): void {
    this.#replace(old, next, eventsBytes);
  }

  /**
   * Whether a namespace has room for a new job or a new version. It may use as much as it leaves to the others, so no
   * namespace can take all of `bytesMax`. Versions get more, so that a full namespace can still update its services.
   */
  hasRoom(namespace: string, kind: "job" | "version", bytesMax = Infinity): boolean {
    const shareBytes = Math.max(bytesMax - this.#totalBytes, bytesMax * SHARE_MIN);
    return (this.#namespaces.get(namespace) ?? 0) < (kind === "job" ? 1 : CHANGE_FACTOR) * shareBytes;
  }

  refusal(namespace: string, kind: "job" | "version", bytesMax = Infinity): Result<never> | undefined {
    if (this.hasRoom(namespace, kind, bytesMax)) return undefined;
    const usedMib = Math.round((this.#namespaces.get(namespace) ?? 0) / 2 ** 20);
    const subject = `the jobs of namespace ${JSON.stringify(namespace)}`;
    return err("too_many", `${subject} have used up their share of the servers' memory (${usedMib} MiB)`, {
      hint: "purge jobs or remove tags of versions, and wait for garbage collection; an operator can run `drover system gc`, or raise --max-old-space-size in NODE_OPTIONS on all servers",
    });
  }

  #replace<Row extends { readonly namespace: string }>(
    old: Row | undefined,
    next: Row | undefined,
    bytesOf: (row: Row) => number,
  ): void {
    if (old) this.#add(old.namespace, -bytesOf(old));
    if (next) this.#add(next.namespace, bytesOf(next));
  }

  #add(namespace: string, bytes: number): void {
    const sum = (this.#namespaces.get(namespace) ?? 0) + bytes;
    if (sum === 0) this.#namespaces.delete(namespace);
    else this.#namespaces.set(namespace, sum);
    this.#totalBytes += bytes;
  }
}

function keyOf({ namespace, id, createIndex, version }: Job): string {
  return rowKey(namespace, id, `${createIndex}.${version}`);
}

export function jobBytes(job: Job): number {
  const { taskGroups: groups } = job;
  const sumOfGroups = (): number =>
    (groups ?? []).reduce((sum, group) => sum + GROUP_BYTES + estimatedBytes(TaskGroup, group), 0);
  return JOB_BYTES + estimatedBytes(Job, job, groups) + (groups ? once(groups, sumOfGroups) : 0);
}

function eventsBytes({ groups }: JobScalingEvents): number {
  const events = Object.values(groups ?? {}).flatMap((list) => list ?? []);
  return events.reduce((sum, event) => sum + once(event, () => estimatedBytes(ScalingEvent, event)), 0);
}

function once(part: object, measure: () => number): number {
  const bytes = measured.get(part) ?? measure();
  measured.set(part, bytes);
  return bytes;
}
