import { shortId } from "#core/base";
import { missingFeatures } from "#core/features";
import {
  AllocListStub,
  Evaluation,
  isParameterized,
  isParent,
  Job,
  JobListStub,
  JobSummary,
  type JobWait,
  lastTrouble,
} from "#core/model";
import {
  allocationTable,
  columns,
  futureReschedules,
  idShower,
  keyValues,
  latestDeploymentText,
  placementFailuresText,
  timestamp,
} from "#cli/render";
import {
  allRegionsFlag,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  uiHint,
  wantsAllRegions,
} from "#cli/shell";
import { knownNextLaunch, readScheduleWaits, showChildren } from "./children.ts";
import { findJob, jobPage, jobTable, statusText } from "./find.ts";
import { regionsText } from "./follow-rollout.ts";
import { latestDeployment } from "./latest-deployment.ts";
import { awaitsRetry } from "./failed-allocation.ts";
import { placementFailure } from "./placement-failure.ts";
import { listInAllRegions, showInAllRegions } from "./status-all-regions.ts";
import { SUMMARY_HEADER, summaryRows } from "./summary.ts";
import { hintAtWhy } from "./why-hint.ts";

export const command: Command = {
  path: ["job", "status"],
  summary: "Display status information about a job",
  usage: "[options] <job>",
  help: "Shows a job, its allocations, and why some of them do not run. Without an argument, lists all jobs.",
  usesApi: true,
  flags: [
    { name: "all-allocs", type: "bool", help: "Includes allocations of earlier jobs with the same id." },
    allRegionsFlag,
    { name: "evals", type: "bool", help: "Shows the job's evaluations." },
    { name: "json", type: "bool", help: "Prints the response of the API." },
    { name: "short", type: "bool", help: "Shows only the job itself." },
    { name: "t", type: "text", value: "template", help: "Formats the response with a Go template." },
    {
      name: "verbose",
      type: "bool",
      help: "Shows ids and times in full, the evaluations, and the blocks that have no effect in this version.",
    },
  ],
  run: (context) => runStatus(context),
};

export async function runStatus(context: Context): Promise<number> {
  const { args } = context;
  if (args.length > 1) return failUsage(context, "This command takes either no arguments or one: <job>");
  if (wantsAllRegions(context))
    return args[0] === undefined ? listInAllRegions(context) : showInAllRegions(context, args[0]);
  return args[0] === undefined ? list(context) : show(context, args[0]);
}

async function list(context: Context): Promise<number> {
  if (context.flags.bool("json") || context.flags.has("t"))
    return printJson(context, await context.api.call("jobs.list"), "Error querying jobs: ");
  const jobs = await context.api.list("jobs.list", JobListStub);
  if (!jobs.ok) return fail(context, "Error querying jobs: ", jobs.failure);
  if (jobs.value.length === 0) context.io.out("No running jobs\n");
  else context.io.out(`${jobTable(jobs.value, context.namespace === "*")}\n`);
  await uiHint(context, "View and manage Nomad jobs", "jobs");
  return 0;
}

async function printJson(
  context: Context,
  answer: Awaited<ReturnType<Context["api"]["call"]>>,
  prefix: string,
): Promise<number> {
  if (!answer.ok) return fail(context, prefix, answer.failure);
  return showFormatted(context, answer.value.body);
}

interface JobAddress {
  readonly params: { readonly id: string };
  readonly query: { readonly namespace: string };
}

/**
 * Prints the output for `-json` and `-t`: the allocations, evaluations, latest deployment and summary of a job. As in
 * Nomad's command, the job itself is left out.
 */
async function showParts(context: Context, { params, query }: JobAddress): Promise<number> {
  const all = context.flags.bool("all-allocs") || undefined;
  const parts = {
    Allocations: await context.api.call("job.allocations", { params, query: { ...query, all } }),
    Evaluations: await context.api.call("job.evaluations", { params, query }),
    LatestDeployment: await context.api.call("job.deployment", { params, query }),
    Summary: await context.api.call("job.summary", { params, query }),
  };
  const fields: string[] = [];
  for (const [name, answer] of Object.entries(parts)) {
    if (!answer.ok) return fail(context, "Error querying job: ", answer.failure);
    fields.push(`"${name}":${answer.value.body}`);
  }
  return showFormatted(context, `[{${fields.join(",")}}]`, "", "command.JobJson");
}

async function show(context: Context, wanted: string): Promise<number> {
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const [params, query] = [{ id }, { namespace }];
  if (context.flags.bool("json") || context.flags.has("t")) return showParts(context, { params, query });
  const job = await context.api.read("job.read", Job, { params, query });
  if (!job.ok) return fail(context, "Error querying job: ", job.failure);
  const isShort = context.flags.bool("short");
  const waits = await readScheduleWaits(context, job.value);
  if (isShort || isParent(job.value)) context.io.out(`${basics(job.value, context, waits)}\n`);
  const code = isShort ? 0 : await (isParent(job.value) ? showChildren : showDetails)(context, job.value, waits);
  if (code !== 0) return code;
  await uiHint(context, "View job details and metrics", jobPage(job.value));
  return 0;
}

function basics(job: Job, context: Context, waits: readonly JobWait[]): string {
  const pairs: (readonly [string, string | number | boolean])[] = [
    ["ID", job.id],
    ["Name", job.name],
    ["Submit Date", timestamp(job.submitTimeMs)],
    ["Type", job.type],
    ["Priority", job.priority],
    ["Datacenters", (job.datacenters ?? []).join(",")],
    ["Namespace", job.namespace],
    ["Node Pool", job.nodePool],
    ["Status", statusText(job)],
    ["Periodic", job.periodic !== null],
    ["Parameterized", isParameterized(job)],
  ];
  if (job.periodic !== null)
    pairs.push(["Next Periodic Launch", knownNextLaunch(job, waits, context.nowMs()) ?? "none"]);
  const inert = context.flags.bool("verbose") ? inertBlocks(job) : [];
  if (inert.length > 0) pairs.push(["Not acted on", inert.join(", ")]);
  return keyValues(pairs);
}

/** Returns the blocks of the job that have no effect in this version of Drover. */
function inertBlocks(job: Job): string[] {
  return [...new Set(missingFeatures(job, () => true).map(({ block }) => block))].sort((left, right) =>
    left < right ? -1 : 1,
  );
}

async function showDetails(context: Context, job: Job, waits: readonly JobWait[]): Promise<number> {
  const { api, flags, io } = context;
  const options = { params: { id: job.id }, query: { namespace: job.namespace } };
  const summary = await api.read("job.summary", JobSummary, options);
  if (!summary.ok) return fail(context, "Error querying job summary: ", summary.failure);
  const evaluations = await api.list("job.evaluations", Evaluation, options);
  if (!evaluations.ok) return fail(context, "Error querying job evaluations: ", evaluations.failure);
  const deployment = await latestDeployment(context, job.id, job.namespace);
  if (!deployment.ok) return fail(context, "Error querying latest job deployment: ", deployment.failure);
  const allocs = await api.list("job.allocations", AllocListStub, {
    ...options,
    query: { ...options.query, all: flags.bool("all-allocs") || undefined },
  });
  if (!allocs.ok) return fail(context, "Error querying job allocations: ", allocs.failure);
  const verbose = flags.bool("verbose");
  const blocked = placementFailure(evaluations.value);
  const isMultiregion = job.multiregion !== null || deployment.value?.isMultiregion === true;
  const regions = isMultiregion ? await regionsText(context, { ...job, jobId: job.id }, verbose) : undefined;
  const sections = Object.entries({
    Summary: columns([SUMMARY_HEADER, ...summaryRows(summary.value)]),
    Evaluations: verbose || flags.bool("evals") ? evaluationTable(evaluations.value, verbose) : undefined,
    "Placement Failure": blocked,
    "Latest Deployment": deployment.value && latestDeploymentText(deployment.value, verbose),
    "Multiregion Deployment": regions,
    "Future Rescheduling Attempts": futureReschedules(allocs.value, evaluations.value, verbose, context.nowMs()),
    "Latest Failure": latestFailure(allocs.value, job.version),
    Actions: actionTable(job),
    Allocations: allocationsOf(allocs.value, verbose, context.nowMs()),
  }).flatMap(([title, text]) => (text === undefined ? [] : `\n${title}\n${text}\n`));
  io.out(`${basics(job, context, waits)}\n${sections.join("")}`);
  if (blocked !== undefined) hintAtWhy(context, job);
  return 0;
}

function actionTable({ taskGroups }: Job): string | undefined {
  const rows = (taskGroups ?? []).flatMap((group) =>
    (group.tasks ?? []).flatMap((task) => (task.actions ?? []).map(({ name }) => [name, group.name, task.name])),
  );
  return rows.length === 0 ? undefined : columns([["Action Name", "Task Group", "Task"], ...rows]);
}

/** Lists evaluations, the newest first. */
function evaluationTable(evaluations: readonly Evaluation[], verbose: boolean): string {
  const show = idShower(verbose);
  const rows = evaluations
    .toSorted((left, right) => right.createIndex - left.createIndex)
    .map((evaluation) => [
      show(evaluation.id),
      evaluation.priority,
      evaluation.triggeredBy,
      evaluation.status,
      placementFailuresText(evaluation),
    ]);
  return columns([["ID", "Priority", "Triggered By", "Status", "Placement Failures"], ...rows]);
}

/** Explains the most recent failure among the allocations of this version of the job. */
function latestFailure(allocs: readonly AllocListStub[], version: number): string | undefined {
  const isBroken = (alloc: AllocListStub): boolean =>
    alloc.clientStatus === "failed" || alloc.deploymentStatus?.healthy === false || awaitsRetry(alloc);
  const failed = allocs.filter((alloc) => alloc.jobVersion === version && isBroken(alloc));
  const newest = failed.toSorted((left, right) => left.modifyIndex - right.modifyIndex).at(-1);
  const failure = newest && lastTrouble(newest.taskStates);
  if (!failure) return undefined;
  return keyValues([
    ["Allocation", shortId(newest.id)],
    ["Task", failure.task],
    ["Event", failure.event.type],
    ["Description", failure.event.displayMessage],
    ["Time", timestamp(failure.event.timeMs)],
  ]);
}

/** Lists allocations, the newest first. */
export function allocationsOf(allocs: readonly AllocListStub[], verbose: boolean, nowMs: number): string {
  if (allocs.length === 0) return "No allocations placed";
  const newest = allocs.toSorted((left, right) => right.createIndex - left.createIndex);
  if (verbose) {
    const header = [
      "ID",
      "Eval ID",
      "Node ID",
      "Node Name",
      "Task Group",
      "Version",
      "Desired",
      "Status",
      "Created",
      "Modified",
    ];
    const rows = newest.map((a) => [
      a.id,
      a.evalId,
      a.nodeId,
      a.nodeName,
      a.taskGroup,
      a.jobVersion,
      a.desiredStatus,
      a.clientStatus,
      timestamp(a.createTimeMs),
      timestamp(a.modifyTimeMs),
    ]);
    return columns([header, ...rows]);
  }
  return allocationTable(newest, false, nowMs);
}
