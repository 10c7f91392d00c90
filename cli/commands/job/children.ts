import { ok, type Result } from "#core/base";
import {
  isParameterized,
  isScheduled,
  type Job,
  JobExplanation,
  JobListStub,
  JobSummary,
  type JobWait,
  nextPeriodicLaunchMs,
} from "#core/model";
import { columns, keyValues, timestamp } from "#cli/render";
import { type Context, fail, hint } from "#cli/shell";
import { statusText } from "./find.ts";
import { regionsText } from "./follow-rollout.ts";

/** Returns the formatted time of a periodic job's next launch, or undefined if none is scheduled. */
export function nextLaunch(job: Job, nowMs: number): string | undefined {
  const nextMs = isScheduled(job) ? nextPeriodicLaunchMs(job.periodic, nowMs) : undefined;
  return nextMs === undefined ? undefined : timestamp(nextMs);
}

/**
 * Does the same as `nextLaunch`, but prefers the answer of the servers. Only they know which launches they have already
 * handled while a clock was ahead.
 */
export function knownNextLaunch(job: Job, waits: readonly JobWait[], nowMs: number): string | undefined {
  const untilMs = waits.find(({ kind }) => kind === "periodic")?.untilMs;
  return untilMs ? timestamp(untilMs) : nextLaunch(job, nowMs);
}

/** Reads what a periodic job waits for. The status of a job is shown even if that fails. */
export async function readScheduleWaits(
  { api }: Context,
  { id, namespace, periodic }: Job,
): Promise<readonly JobWait[]> {
  if (periodic === null) return [];
  const explained = await api.read("job.why", JobExplanation, { params: { id }, query: { namespace } });
  return (explained.ok && explained.value.waits) || [];
}

/** Shows the jobs that a periodic or parameterized job has created. */
export async function showChildren(context: Context, job: Job, waits: readonly JobWait[]): Promise<number> {
  const { api, io } = context;
  const query = { namespace: job.namespace };
  const summary = await api.read("job.summary", JobSummary, { params: { id: job.id }, query });
  if (!summary.ok) return fail(context, "Error querying job summary: ", summary.failure);
  const children = await childrenOf(context, job);
  if (!children.ok) return fail(context, "Error querying child jobs: ", children.failure);
  const isDispatched = isParameterized(job);
  if (isDispatched) io.out(`\nParameterized Job\n${parameters(job)}\n`);
  const regions = job.multiregion && (await regionsText(context, { ...job, jobId: job.id }, false));
  if (regions) io.out(`\nMultiregion Deployment\n${regions}\n`);
  const { pending = 0, running = 0, dead = 0 } = summary.value.children ?? {};
  const counts = columns([
    ["Pending", "Running", "Dead"],
    [pending, running, dead],
  ]);
  io.out(`\n${isDispatched ? "Parameterized" : "Children"} Job Summary\n${counts}\n`);
  const rows = children.value.map((child) => [child.id, statusText(child)]);
  const title = isDispatched ? "Dispatched Jobs" : "Previously Launched Jobs";
  const none = `No ${isDispatched ? "dispatched" : "launched"} instances of this job found`;
  io.out(`\n${rows.length === 0 ? none : `${title}\n${columns([["ID", "Status"], ...rows])}`}\n`);
  for (const { kind, message, remedy } of waits)
    if (kind === "failed-launch" || kind === "namespace-memory") hint(context, `${message} ${remedy}`);
  return 0;
}

/** Stopping a periodic or parameterized job does not stop the jobs that it has launched. */
export async function hintAtLiveChildren(context: Context, parent: Pick<Job, "id" | "namespace">): Promise<void> {
  const children = await childrenOf(context, parent);
  const live = children.ok ? children.value.filter(({ status, stop }) => status !== "dead" && !stop) : [];
  if (live[0] === undefined) return;
  const statement =
    live.length === 1 ? "1 job that it launched continues" : `${live.length} jobs that it launched continue`;
  hint(context, `${statement}; to stop a launched job, give its own id, such as ${JSON.stringify(live[0].id)}`);
}

async function childrenOf(
  { api }: Context,
  { id, namespace }: Pick<Job, "id" | "namespace">,
): Promise<Result<JobListStub[]>> {
  const found = await api.list("jobs.list", JobListStub, { query: { namespace, prefix: `${id}/` } });
  return found.ok ? ok(found.value.filter((child) => child.parentId === id)) : found;
}

function parameters({ parameterizedJob }: Job): string {
  const list = (keys: readonly string[] | null | undefined): string => (keys ?? []).join(", ") || "<none>";
  return keyValues([
    ["Payload", parameterizedJob?.payload ?? ""],
    ["Required Metadata", list(parameterizedJob?.metaRequired)],
    ["Optional Metadata", list(parameterizedJob?.metaOptional)],
  ]);
}
