import { err, ok, type Result } from "#core/base";
import { isParameterized, isScheduled, type Job } from "#core/model";
import { type Store, wouldOverlap } from "#core/store";
import { createChild } from "./children.ts";
import type { DueLaunch, JobDispatch, PeriodicLaunches } from "./commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

/** The maximum payload size of a dispatched job. */
const PAYLOAD_BYTES_MAX = 16 * 1024;

/** The maximum number of pending launches of one job. Further ones are skipped, so that they do not fill the state. */
const PENDING_MAX = 100;

/**
 * The maximum number of IDs that are tried for a launch. The ID contains the launch time in seconds. If that ID is
 * taken, the following seconds are tried.
 */
const AHEAD_MAX = 60;

export function applyPeriodicLaunches(applying: Applying, { launches }: PeriodicLaunches): Result<Outcome> {
  let outcome: Result<Outcome> = ok({});
  for (const launch of launches ?? [])
    outcome = launch.isForced ? force(applying, launch) : launchOnce(applying, launch);
  return outcome;
}

/**
 * Launches a periodic job according to its schedule. The same log entry records that this launch time has been handled,
 * so the launch can neither happen twice nor be lost.
 */
function launchOnce(applying: Applying, due: DueLaunch): Result<Outcome> {
  const { store, index, timeMs } = applying;
  const { namespace, jobId, launchMs, afterMs } = due;
  const job = store.job(namespace, jobId);
  const known = store.periodicLaunch(namespace, jobId);
  if (!job || !isScheduled(job) || (known?.decidedUntilMs ?? 0) !== afterMs) return ok({});
  const decidedUntilMs = Math.max(launchMs, timeMs);
  const createIndex = known?.createIndex ?? index;
  store.putPeriodicLaunch({ namespace, jobId, decidedUntilMs, createIndex, modifyIndex: index });
  const mustWait = pendingChildren(store, job) >= PENDING_MAX || wouldOverlap(store, job);
  return mustWait ? ok({}) : launch(applying, job, due);
}

function force(applying: Applying, due: DueLaunch): Result<Outcome> {
  const job = applying.store.job(due.namespace, due.jobId);
  const fault = forceFault(job);
  return job && fault === undefined ? launch(applying, job, due) : err("invalid", fault ?? "job not found");
}

/** Says why a job cannot be launched now. The result is undefined if it can. */
export function forceFault(job: Job | undefined): string | undefined {
  if (!job) return "job not found";
  if (job.periodic === null) return "can't force launch non-periodic job";
  const name = JSON.stringify(job.id);
  return isScheduled(job)
    ? undefined
    : `force launch for job ${name} failed: can't force run non-tracked job ${name} (${job.namespace})`;
}

function pendingChildren(store: Store, { namespace, id }: Job): number {
  return store.summary(namespace, id)?.children?.pending ?? 0;
}

function launch(applying: Applying, parent: Job, { launchMs, evaluationId }: DueLaunch): Result<Outcome> {
  const second = Math.floor(launchMs / 1000);
  const ids = Array.from({ length: AHEAD_MAX }, (_, ahead) => `${parent.id}/periodic-${second + ahead}`);
  const id = ids.find((each) => applying.store.job(parent.namespace, each) === undefined);
  if (id === undefined) {
    const name = JSON.stringify(parent.id);
    return err("invalid", `job ${name} was launched ${AHEAD_MAX} times within the last minute; wait for a minute`);
  }
  const job = { id, periodic: null };
  return ok({ child: createChild(applying, parent, { job, triggeredBy: "periodic-job", evaluationId }) });
}

export function applyJobDispatch(applying: Applying, command: JobDispatch): Result<Outcome> {
  const { namespace, jobId, suffix, idempotencyToken: token, evaluationId } = command;
  const parent = applying.store.job(namespace, jobId);
  const fault = dispatchFault(parent, command);
  if (!parent || fault !== undefined) return err("invalid", fault ?? "parameterized job not found");
  const known = token === "" ? undefined : applying.store.dispatchedJob(namespace, jobId, token);
  if (known) return ok({ child: known });
  const job = {
    ...dispatchedFields(parent, command),
    id: `${jobId}/dispatch-${suffix}`,
    dispatchIdempotencyToken: token,
  };
  return ok({ child: createChild(applying, parent, { job, triggeredBy: "job-register", evaluationId }) });
}

/** Returns the fields of a dispatched job that depend on the dispatch request. */
export function dispatchedFields(
  parent: Job,
  { payload, meta: given, priority }: Pick<JobDispatch, "payload" | "meta" | "priority">,
): Pick<Job, "dispatched" | "payload" | "meta" | "priority"> {
  const meta = { ...parent.meta, ...given };
  return {
    dispatched: true,
    payload,
    meta: Object.keys(meta).length === 0 ? null : meta,
    priority: priority || parent.priority,
  };
}

/** Says why a job cannot be dispatched with these values. The result is undefined if it can. */
export function dispatchFault(
  job: Job | undefined,
  { jobId, payload, meta }: Pick<JobDispatch, "jobId" | "payload" | "meta">,
): string | undefined {
  if (!job) return "parameterized job not found";
  const name = JSON.stringify(jobId);
  if (!isParameterized(job)) return `Specified job ${name} is not a parameterized job`;
  if (job.stop) return `Specified job ${name} is stopped`;
  const { payload: rule, metaRequired, metaOptional } = job.parameterizedJob ?? {};
  const bytes = payload?.length ?? 0;
  if (rule === "required" && bytes === 0) return "Payload is not provided but required by parameterized job";
  if (rule === "forbidden" && bytes > 0) return "Payload provided but forbidden by parameterized job";
  if (bytes > PAYLOAD_BYTES_MAX) return `Payload exceeds maximum size; ${bytes} > ${PAYLOAD_BYTES_MAX}`;
  const given = new Set(Object.keys(meta ?? {}));
  const allowed = new Set([...(metaRequired ?? []), ...(metaOptional ?? [])]);
  const unknown = [...given].filter((key) => !allowed.has(key)).sort();
  if (unknown.length > 0) return `Dispatch request included unpermitted metadata keys: [${unknown.join(" ")}]`;
  const missing = (metaRequired ?? []).filter((key) => !given.has(key));
  return missing.length === 0 ? undefined : `Dispatch did not provide required meta keys: [${missing.join(" ")}]`;
}
