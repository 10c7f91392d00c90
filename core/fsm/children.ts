import {
  type EvaluationTrigger,
  isScheduled,
  type Job,
  JobChildrenSummary,
  newEvaluation,
  PeriodicConfig,
} from "#core/model";
import { empty } from "#core/schema";
import { rowKey, type Store } from "#core/store";
import { encodeBinary } from "#core/wire";
import { putEvaluation } from "./apply-evaluations.ts";
import type { Applying } from "./outcome.ts";
import { emptySummary } from "./summary.ts";

/**
 * Moves a child job from one status to another in the summary of its parent. The empty status stands for a child that
 * does not exist yet, or no longer exists.
 */
export function countChild({ store, index }: Applying, child: Job, from: Job["status"], to: Job["status"]): void {
  if (child.parentId === "" || from === to) return;
  const summary = store.summary(child.namespace, child.parentId);
  if (!summary) return;
  const children = { ...(summary.children ?? empty(JobChildrenSummary)) };
  if (from !== "") children[from] = Math.max(0, children[from] - 1);
  if (to !== "") children[to]++;
  store.putSummary({ ...summary, children, modifyIndex: index });
}

/** Counts the children that an earlier job with the same id has left behind. */
export function countOrphans(store: Store, { namespace, id }: Job): JobChildrenSummary {
  const children = { ...empty(JobChildrenSummary) };
  for (const child of store.jobs.values(rowKey(namespace, `${id}/`)))
    if (child.parentId === id && child.status !== "") children[child.status]++;
  return children;
}

/**
 * Sets the time from which launches of a periodic job are due after it is registered. That time is now if the job is
 * new, was stopped, or has a new schedule. Otherwise it is unchanged, so that a launch that is already due is not lost.
 */
export function followSchedule({ store, index, timeMs }: Applying, job: Job, before: Job | undefined): void {
  const { namespace, id: jobId } = job;
  if (!isScheduled(job)) return store.deletePeriodicLaunch(namespace, jobId);
  if (before && isScheduled(before) && hasSameSchedule(before, job)) return;
  store.putPeriodicLaunch({ namespace, jobId, decidedUntilMs: timeMs, createIndex: index, modifyIndex: index });
}

function hasSameSchedule(left: Job, right: Job): boolean {
  const [one, other] = [left, right].map(({ periodic }) => encodeBinary(PeriodicConfig, periodic as PeriodicConfig));
  return String(one) === String(other);
}

/** The parts of a child job that differ from its parent, and the evaluation that will schedule it. */
export interface Child {
  readonly job: Partial<Job> & Pick<Job, "id">;
  readonly triggeredBy: EvaluationTrigger;
  readonly evaluationId: string;
}

/** Creates a job from its parent. */
export function createChild(applying: Applying, parent: Job, { job: own, triggeredBy, evaluationId }: Child): Job {
  const { store, index, timeMs } = applying;
  const child: Job = {
    ...parent,
    name: own.id,
    parentId: parent.id,
    status: "pending",
    statusDescription: "",
    stable: false,
    version: 0,
    versionTag: null,
    multiregion: null,
    sharedValues: null,
    submitTimeMs: timeMs,
    createIndex: index,
    modifyIndex: index,
    jobModifyIndex: index,
    ...own,
  };
  store.putJob(child);
  store.putSummary(emptySummary(child, index));
  countChild(applying, child, "", child.status);
  followSchedule(applying, child, undefined);
  if (!isScheduled(child))
    putEvaluation(applying, newEvaluation(child, triggeredBy, { id: evaluationId, nowMs: timeMs }), index);
  applying.touchJob(child.namespace, child.id);
  return child;
}
