import { err, product, type Result, shortId } from "#core/base";
import {
  AllocListStub,
  deploymentFailureText,
  Evaluation,
  isBatchJob,
  isDeploymentOf,
  isSystemJob,
  Job,
  type JobRegisterResponse,
} from "#core/model";
import { type Context, fail, hint as printHint, untilAnswered } from "#cli/shell";
import { explainRetry } from "./failed-allocation.ts";
import type { FoundJob } from "./find.ts";
import { followChange, type JobName } from "./follow-change.ts";
import { latestDeployment } from "./latest-deployment.ts";
import { EXIT_NOT_PLACED, monitorEvaluation } from "./monitor.ts";
import { jobCommand, whyCommand } from "./why-hint.ts";

/** Follows a registration, and then checks that the job runs, unless a rollout across regions has shown that. */
export async function followUntilRunning(context: Context, job: JobName, answer: JobRegisterResponse): Promise<number> {
  const code = await followChange(context, job, answer);
  return code === 0 && answer.rolloutId === "" ? confirmRunning(context, job, answer.evalCreateIndex) : code;
}

/** Checks whether a registered job actually runs, and returns the exit code. */
export function confirmRunning(context: Context, name: JobName, evalIndex: number): Promise<number> {
  return confirm(context, name, evalIndex, explainUnchanged);
}

/** Checks whether a job runs after it was scaled or launched. */
export function confirmChanged(context: Context, name: JobName, evalIndex: number): Promise<number> {
  return confirm(context, name, evalIndex, reportFailed);
}

/**
 * Checks the allocations of a job. This is needed because an evaluation also succeeds if it had nothing to do. The check
 * is skipped if the program was invoked as `nomad`, because scripts written for Nomad expect exit code 0 here.
 */
async function confirm(
  context: Context,
  name: JobName,
  evalIndex: number,
  reportFailures: (context: Context, job: Job, failedIds: readonly string[]) => number | Promise<number>,
): Promise<number> {
  if (context.program === product.compatibleName) return 0;
  const read = await readJob(context, name);
  if (!read.ok) return fail(context, "Error querying job: ", read.failure);
  const job = read.value;
  const { id, namespace } = job;
  const wasSubmittedStopped = job.stop && job.jobModifyIndex <= evalIndex;
  if (wasSubmittedStopped || job.taskGroups?.every(({ count }) => count === 0)) return 0;
  const request = { params: { id }, query: { namespace } };
  const allocs = await untilAnswered(context, () => context.api.list("job.allocations", AllocListStub, request));
  if (!allocs.ok) return fail(context, "Error querying allocations: ", allocs.failure);
  if (job.stop) return reportStopped(context, job, allocs.value, evalIndex);
  const wanted = allocs.value.filter((alloc) => alloc.desiredStatus === "run" && !isEarlierWork(job, alloc));
  // A system job has one instance for each node that fits, which may be none.
  if (wanted.length === 0 && isSystemJob(job)) return explainNowhere(context, job);
  if (isBatchJob(job)) hintAtFinished(context, wanted, evalIndex);
  const failedIds = wanted.filter((alloc) => alloc.clientStatus === "failed").map((alloc) => shortId(alloc.id));
  return (
    (await reportFailures(context, job, failedIds)) ||
    reportRetry(context, wanted) ||
    reportUnknown(context, wanted) ||
    followPending(context, wanted, evalIndex)
  );
}

function readJob(context: Context, { id, namespace }: JobName): Promise<Result<Job>> {
  return untilAnswered(context, () => context.api.read("job.read", Job, { params: { id }, query: { namespace } }));
}

/** Registering a job again without a change leaves its failed allocations as they are. */
async function explainUnchanged(context: Context, job: Job, failedIds: readonly string[]): Promise<number> {
  if (failedIds.length === 0) return explainFailedDeployment(context, job);
  const message = `The job has not changed, so its failed allocations were not started again: ${failedIds.join(", ")}`;
  // A new version of a batch job would also repeat the work that has succeeded.
  const hint =
    job.type === "batch"
      ? `correct the job, or repeat only the failed work with \`${jobCommand("eval -force-reschedule", job)}\``
      : "change the job to start them again; a new value in its `meta` block is enough";
  return fail(context, "", err("invalid", message, { hint }).failure);
}

/** Reports that another caller has stopped the job. Batch work that was placed before has already been followed. */
function reportStopped(context: Context, job: Job, allocs: readonly AllocListStub[], evalIndex: number): number {
  if (isBatchJob(job) && allocs.some(({ createIndex }) => createIndex > evalIndex)) return 0;
  const hint = "`drover job history` shows when it was stopped, and `drover job start` starts it again";
  return fail(context, "", err("invalid", "The job was stopped in the meantime", { hint }).failure);
}

function reportFailed(context: Context, job: Job, failedIds: readonly string[]): number {
  if (failedIds.length === 0) return 0;
  const message = `These allocations of the job have failed: ${failedIds.join(", ")}`;
  return fail(context, "", err("invalid", message, { hint: `\`${whyCommand(job)}\` says why` }).failure);
}

/** Follows the evaluation of a job that `parent` has launched. That of a sysbatch job also succeeds if no node may run it. */
export async function followLaunch(context: Context, parent: FoundJob, evalId: string): Promise<number> {
  const code = await monitorEvaluation(context, evalId, context.flags.bool("verbose"));
  if (code !== 0 || parent.type !== "sysbatch") return code;
  const request = { params: { id: evalId }, query: { namespace: parent.namespace } };
  const read = await untilAnswered(context, () => context.api.read("evaluation.read", Evaluation, request));
  if (!read.ok) return fail(context, "Error reading evaluation: ", read.failure);
  const launched = { id: read.value.jobId, namespace: parent.namespace };
  return confirmChanged(context, launched, read.value.createIndex);
}

/** Whether an allocation has done the work of an earlier version of a sysbatch job, which says nothing about this one. */
function isEarlierWork({ type, version }: Job, { clientStatus, jobVersion }: AllocListStub): boolean {
  return type === "sysbatch" && clientStatus === "complete" && jobVersion < version;
}

/** Says so if all the work was done before this command. Its output would otherwise look like that of a new run. */
function hintAtFinished(context: Context, allocs: readonly AllocListStub[], evalIndex: number): void {
  const isFinished = (alloc: AllocListStub): boolean =>
    alloc.clientStatus === "complete" && alloc.createIndex < evalIndex;
  if (allocs.length > 0 && allocs.every(isFinished))
    printHint(
      context,
      "nothing was started, because the job has already completed; change it to run it again, for example with a new value in its `meta` block",
    );
}

/** Reports an error if a task is between two attempts. Older versions do not count, since they are being replaced. */
function reportRetry(context: Context, allocs: readonly AllocListStub[]): number {
  const [retry] = ofNewestVersion(allocs)
    .filter(({ clientStatus }) => ["pending", "running"].includes(clientStatus))
    .flatMap((alloc) => explainRetry(alloc, context.program, shortId) ?? []);
  return retry ? fail(context, "", err("invalid", retry.reason, { hint: retry.hint }).failure) : 0;
}

/** Reports an error if allocations are out of reach, and nothing runs in their place. */
function reportUnknown(context: Context, allocs: readonly AllocListStub[]): number {
  const unknown = allocs.filter(
    // A system job is meant to run only on the nodes that are ready.
    ({ jobType, clientStatus, nextAllocation }) =>
      clientStatus === "unknown" && nextAllocation === "" && !jobType.startsWith("sys"),
  );
  if (unknown.length === 0) return 0;
  const ids = unknown.map((alloc) => shortId(alloc.id)).join(", ");
  const message = `The job is registered, but these allocations may not run, because their nodes are disconnected: ${ids}`;
  const hint = "bring the nodes back, or replace an allocation with `drover alloc stop`";
  return fail(context, "", err("invalid", message, { hint }).failure);
}

/** Waits for allocations that an earlier command has placed, but that have not started yet. */
async function followPending(context: Context, allocs: readonly AllocListStub[], evalIndex: number): Promise<number> {
  const pending = ofNewestVersion(allocs).find(
    ({ clientStatus, createIndex }) => clientStatus === "pending" && createIndex < evalIndex,
  );
  return pending ? monitorEvaluation(context, pending.evalId, context.flags.bool("verbose")) : 0;
}

function ofNewestVersion(allocs: readonly AllocListStub[]): AllocListStub[] {
  const newest = allocs.reduce((version, { jobVersion }) => Math.max(version, jobVersion), 0);
  return allocs.filter(({ jobVersion }) => jobVersion === newest);
}

function explainNowhere(context: Context, { id, namespace, parentId }: Job): number {
  const later = parentId === "" ? "It starts on each node that meets its constraints." : "It is not started later.";
  const message = `No node may run the job ${JSON.stringify(id)} now. ${later}`;
  const hint = `\`${whyCommand({ id, namespace })}\` says what keeps each node from running it`;
  fail(context, "", err("invalid", message, { hint }).failure);
  return EXIT_NOT_PLACED;
}

/**
 * Reports an error if the deployment of this version has failed. Registering an unchanged job starts no new
 * deployment, so the rollout remains incomplete.
 */
async function explainFailedDeployment(context: Context, job: Job): Promise<number> {
  const latest = await untilAnswered(context, () => latestDeployment(context, job.id, job.namespace));
  if (!latest.ok) return fail(context, "Error retrieving deployments: ", latest.failure);
  if (latest.value?.status !== "failed" || !isDeploymentOf(latest.value, job)) return 0;
  const message = `The job has not changed, and its last deployment has failed: ${deploymentFailureText(latest.value)}`;
  const hint = "change the job to start a new deployment; a new value in its `meta` block is enough";
  return fail(context, "", err("invalid", message, { hint }).failure);
}
