import {
  type ClientStatus,
  clientStatuses,
  desiredStatuses,
  type Job,
  type JobSummary,
  TaskGroupSummary,
} from "#core/model";
import { empty } from "#core/schema";
import type { GroupVersion, JobCounts, Store } from "#core/store";

type Bucket = Exclude<keyof TaskGroupSummary, "queued">;

const buckets: Readonly<Record<ClientStatus, Bucket>> = {
  pending: "starting",
  running: "running",
  complete: "complete",
  failed: "failed",
  lost: "lost",
  unknown: "unknown",
};

type GroupSummaries = NonNullable<JobSummary["summary"]>;

/**
 * Returns the counts of a group. Users choose the names of groups, so an inherited property such as `constructor` must
 * not be mistaken for a group.
 */
function countsOf(summary: JobSummary, group: string): TaskGroupSummary | undefined {
  return summary.summary && Object.hasOwn(summary.summary, group) ? summary.summary[group] : undefined;
}

/**
 * Returns a summary with these groups added. `Object.fromEntries` also works for a group named `__proto__`; an
 * assignment would not.
 */
function withCounts(summary: JobSummary, counts: Iterable<readonly [string, TaskGroupSummary]>): JobSummary {
  const groups = new Map([...Object.entries(summary.summary ?? {}), ...counts]);
  return { ...summary, summary: Object.fromEntries(groups) as GroupSummaries };
}

export function emptySummary(job: Job, index: number): JobSummary {
  const summary: JobSummary = {
    jobId: job.id,
    namespace: job.namespace,
    summary: {},
    children: { pending: 0, running: 0, dead: 0 },
    createIndex: index,
    modifyIndex: index,
  };
  return withGroups(summary, job);
}

/** Returns a summary that has counts for every group of the job. */
export function withGroups(summary: JobSummary, job: Job): JobSummary {
  const missing = (job.taskGroups ?? []).filter((group) => countsOf(summary, group.name) === undefined);
  if (missing.length === 0) return summary;
  return withCounts(
    summary,
    missing.map((group) => [group.name, empty(TaskGroupSummary)]),
  );
}

/** Returns the summary with the number of queued (not yet placed) allocations that an evaluation found per group. */
export function withQueued(summary: JobSummary, queued: Readonly<Record<string, number>>): JobSummary {
  const changed = Object.entries(queued).flatMap(([group, count]): [string, TaskGroupSummary][] => {
    const counts = countsOf(summary, group);
    return counts && counts.queued !== count ? [[group, { ...counts, queued: count }]] : [];
  });
  return changed.length === 0 ? summary : withCounts(summary, changed);
}

/** Returns the summary with the counts of the allocations that exist now, or the same object if nothing differs. */
export function recounted(summary: JobSummary, counts: JobCounts | undefined): JobSummary {
  const changed = Object.entries(summary.summary ?? {}).flatMap(([name, known]): [string, TaskGroupSummary][] => {
    const group = counts?.groups.get(name);
    const next = { ...empty(TaskGroupSummary), queued: known.queued };
    for (const client of clientStatuses)
      for (const desired of desiredStatuses) next[buckets[client]] += group?.of(desired, client) ?? 0;
    return Object.values(buckets).some((bucket) => next[bucket] !== known[bucket]) ? [[name, next]] : [];
  });
  return changed.length === 0 ? summary : withCounts(summary, changed);
}

/**
 * The changes that one log entry makes to the summaries of jobs. Each summary is written only once, no matter how many
 * allocations of the job the entry changes.
 */
export class SummaryChanges {
  readonly #jobs = new Map<JobCounts, Map<string, Map<Bucket, number>>>();

  noteStatusChange({ jobCounts, group }: GroupVersion, from: ClientStatus | null, to: ClientStatus): void {
    if (from === to) return;
    const groups = this.#jobs.get(jobCounts) ?? new Map<string, Map<Bucket, number>>();
    this.#jobs.set(jobCounts, groups);
    const counts = groups.get(group.name) ?? new Map<Bucket, number>();
    groups.set(group.name, counts);
    if (from !== null) counts.set(buckets[from], (counts.get(buckets[from]) ?? 0) - 1);
    counts.set(buckets[to], (counts.get(buckets[to]) ?? 0) + 1);
  }

  settle(store: Store, index: number): void {
    for (const [{ namespace, jobId }, groups] of this.#jobs) {
      const summary = store.summary(namespace, jobId);
      if (!summary) continue;
      const counts = [...groups].map(([group, changes]) => [group, counted(summary, group, changes)] as const);
      store.putSummary({ ...withCounts(summary, counts), modifyIndex: index });
    }
  }
}

function counted(summary: JobSummary, group: string, changes: ReadonlyMap<Bucket, number>): TaskGroupSummary {
  const counts = { ...(countsOf(summary, group) ?? empty(TaskGroupSummary)) };
  for (const [bucket, change] of changes) counts[bucket] = Math.max(0, counts[bucket] + change);
  return counts;
}
