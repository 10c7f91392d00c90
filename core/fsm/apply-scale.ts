import { err, ok, type Result } from "#core/base";
import {
  AUTOSCALER_MARK,
  isDeploymentActive,
  isParent,
  isSystemJob,
  type Job,
  type JobScalingEvents,
  ScalingEvent,
  type TaskGroup,
} from "#core/model";
import type { Store } from "#core/store";
import { encodeBinary } from "#core/wire";
import { putEvaluation } from "./apply-evaluations.ts";
import { storeChange } from "./apply-jobs.ts";
import type { JobScale } from "./commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

/** The number of events that are kept for each group. */
const EVENTS_MAX = 20;

/**
 * The maximum total size of the events that are kept for a job. All events of a job are stored in one row, and a row
 * must fit into one block of a snapshot.
 */
const EVENTS_BYTES_MAX = 4 * 1024 * 1024;

type Events = NonNullable<JobScalingEvents["groups"]>;

/** Changes the count of a group, or only records an event from an autoscaler. */
export function applyJobScale(applying: Applying, command: JobScale): Result<Outcome> {
  const checked = checkScale(applying.store, command);
  if (!checked.ok) return checked;
  const { job, group } = checked.value;
  const { count, evaluation } = command;
  if (count !== null) scale(applying, command, job, count);
  recordEvent(applying, command, group, count !== null && evaluation ? evaluation.id : null);
  return ok({ jobModifyIndex: applying.store.job(job.namespace, job.id)?.jobModifyIndex ?? 0 });
}

export function withCount(job: Job, group: string, count: number): Job {
  return {
    ...job,
    taskGroups: (job.taskGroups ?? []).map((each) => (each.name === group ? { ...each, count } : each)),
  };
}

function scale(applying: Applying, command: JobScale, job: Job, count: number): void {
  storeChange(applying, withCount(job, command.group, count), command.trackedVersions);
  if (!isParent(job)) putEvaluation(applying, command.evaluation, applying.index);
  applying.touchJob(job.namespace, job.id);
}

function recordEvent({ store, index, timeMs }: Applying, command: JobScale, group: TaskGroup, evalId: string | null) {
  const { namespace, jobId, count, message, error, meta } = command;
  const event: ScalingEvent = {
    timeMs,
    count,
    previousCount: group.count,
    message,
    error,
    meta,
    evalId,
    createIndex: index,
  };
  const groups = store.scalingEventsOf(namespace, jobId)?.groups ?? {};
  const known = Object.hasOwn(groups, group.name) ? (groups[group.name] ?? []) : [];
  const events = [event, ...known].slice(0, EVENTS_MAX);
  const next = Object.fromEntries([...Object.entries(groups), [group.name, events]]);
  store.putScalingEvents({ namespace, jobId, groups: withoutExcess(next), modifyIndex: index });
}

/** Drops the oldest events of a job if all of them together are too large. */
function withoutExcess(groups: Events): Events {
  const newestFirst = Object.values(groups)
    .flatMap((events) => events ?? [])
    .sort((left, right) => right.createIndex - left.createIndex);
  let bytes = 0;
  const excess = newestFirst.find((event) => (bytes += bytesOf(event)) > EVENTS_BYTES_MAX);
  if (excess === undefined) return groups;
  const kept = Object.entries(groups).map(([name, events]) => {
    return [name, (events ?? []).filter((event) => event.createIndex > excess.createIndex)] as const;
  });
  return Object.fromEntries(kept);
}

/** Caches the size of each event, which would otherwise be measured again whenever a newer one is recorded. */
const sizes = new WeakMap<ScalingEvent, number>();

function bytesOf(event: ScalingEvent): number {
  const known = sizes.get(event);
  if (known !== undefined) return known;
  const bytes = encodeBinary(ScalingEvent, event).length;
  sizes.set(event, bytes);
  return bytes;
}

type Scale = Pick<JobScale, "namespace" | "jobId" | "group" | "count" | "error" | "meta" | "jobModifyIndex">;

/** Finds the group to scale. Fails if its job, its scaling policy or a deployment does not allow the new count. */
export function checkScale(store: Store, request: Scale): Result<{ readonly job: Job; readonly group: TaskGroup }> {
  const { namespace, jobId, group: name, count, error, meta, jobModifyIndex } = request;
  const refuse = (message: string, field: string): Result<never> => err("bad_request", message, { field });
  if (count !== null && error) return refuse("scaling action should not contain count if error is true", "Count");
  if (count !== null && count < 0) return refuse("scaling action count can't be negative", "Count");
  const job = store.job(namespace, jobId);
  if (!job) return err("not_found", `job ${JSON.stringify(jobId)} not found`);
  // A dead job can outlive its namespace. If it could be scaled up again, no quota would limit it.
  if (namespace !== "default" && !store.namespaces.get(namespace))
    return refuse(`job is in nonexistent namespace ${JSON.stringify(namespace)}`, "Namespace");
  if (jobModifyIndex !== 0 && jobModifyIndex !== job.jobModifyIndex) {
    const found = `job exists with conflicting job modify index: ${job.jobModifyIndex}`;
    return err("invalid", `Enforcing job modify index ${jobModifyIndex}: ${found}`);
  }
  const group = job.taskGroups?.find((each) => each.name === name);
  if (!group)
    return refuse(`task group ${JSON.stringify(name)} specified for scaling does not exist in job`, "Target.Group");
  const limit = count === null ? undefined : limitFault(job, group, count);
  if (limit !== undefined) return refuse(limit, "Count");
  if (count !== null && hasActiveDeployment(store, job))
    return err("bad_request", "job scaling blocked due to active deployment", {
      field: "Count",
      hint: "wait until the deployment has ended, or change the count in the job file and run it again",
    });
  // A new count withdraws the region from a rollout. A person may want that, but the autoscaler has only decided before
  // the promise was written, which leaves the index of the job unchanged.
  if (count !== null && meta?.[AUTOSCALER_MARK] !== undefined && store.rollouts.hasPromised(namespace, jobId))
    return err("conflict", "the regions of the job are agreeing on a new version");
  return ok({ job, group });
}

function limitFault({ type }: Job, { scaling }: TaskGroup, count: number): string | undefined {
  if (isSystemJob({ type }) && count > 1)
    return `jobs of type ${JSON.stringify(type)} can only be scaled between 0 and 1`;
  if (scaling === null) return undefined;
  if (count < scaling.min) return `group count was less than scaling policy minimum: ${count} < ${scaling.min}`;
  if (count > scaling.max) return `group count was greater than scaling policy maximum: ${count} > ${scaling.max}`;
  return undefined;
}

function hasActiveDeployment(store: Store, { namespace, id }: Job): boolean {
  const known = [store.latestDeployment(namespace, id), store.rollouts.deploymentOf(namespace, id)];
  return known.some((deployment) => deployment !== undefined && isDeploymentActive(deployment));
}
