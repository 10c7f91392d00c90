import { err, product, shortId } from "#core/base";
import { canonicalise } from "#core/jobspec";
import {
  AllocListStub,
  deploymentFailureText,
  Job,
  type JobDraft,
  JobRegisterResponse,
  nextPeriodicLaunchMs,
  type PeriodicConfig,
} from "#core/model";
import { encodeJsonDraft, encodeValue, indentJson } from "#core/wire";
import { timestamp } from "#cli/render";
import { type Command, type Context, fail, failUsage, hint as printHint, uiHint, untilAnswered } from "#cli/shell";
import { type CheckIndex, parseCheckToken } from "./check-index.ts";
import { explainRetry } from "./failed-allocation.ts";
import { followChange } from "./follow-change.ts";
import { readJobWithTemplates } from "./inline-templates.ts";
import { inRegionOf, jobFileFlags, type ReadJob, vaultNamespaceFlag } from "./job-file.ts";
import { latestDeployment } from "./latest-deployment.ts";
import { EXIT_NOT_PLACED, monitorEvaluation } from "./monitor.ts";
import { whyCommand } from "./why-hint.ts";
import { explainUnsupported, warnOfIgnored } from "./unsupported.ts";
import { located, locatedFailure, policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "run"],
  aliases: [["run"]],
  summary: "Run a new job or update an existing job",
  usage: "[options] <path>",
  help: "Registers a job, and waits until its tasks run or have ended. If the job is rolled out in steps, waits until that has\nended or somebody must promote its canaries. The exit code is 1 if the job is refused or a task fails, and 2 if no node\nhas room for some of its tasks.\nUse - to read from standard input.",
  usesApi: true,
  flags: [
    {
      name: "check-index",
      type: "text",
      value: "index",
      help: "Registers the job only if it still has this modify index. Use 0 for a new job. For a multi-region job, use the token from its plan.",
    },
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    { name: "eval-priority", type: "int", value: "priority", help: "The priority of the evaluation, from 1 to 100." },
    ...jobFileFlags,
    { name: "consul-namespace", type: "text", value: "namespace", help: "The Consul namespace of the job." },
    vaultNamespaceFlag,
    { name: "output", type: "bool", help: "Prints the job as JSON and registers nothing." },
    policyOverrideFlag,
    { name: "preserve-counts", type: "bool", help: "Keeps the group counts of the running job." },
    { name: "preserve-resources", type: "bool", help: "Keeps the task resources of the running job." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { flags, args, io } = context;
  if (args.length !== 1) return failUsage(context, "This command takes one argument: <path>");
  const checkIndex = parseCheckToken(flags.text("check-index"));
  if (!checkIndex.ok) return fail(context, "", checkIndex.failure);
  const read = await readJobWithTemplates(context, args[0] as string);
  if (!read.ok) return fail(context, "Error getting job struct: ", read.failure);
  if (flags.bool("output")) {
    io.out(`{\n    "Job": ${indentJson(encodeJsonDraft(Job, read.value.job)).replaceAll("\n", "\n    ")}\n}\n`);
    return 0;
  }
  const unsupported = await explainUnsupported(context, read.value);
  if (unsupported !== "") return fail(context, "", err("invalid", `${unsupported}\nJob not registered`).failure);
  warnOfIgnored(context, read.value);
  return register(inRegionOf(context, read.value), read.value, checkIndex.value);
}

async function register(context: Context, read: ReadJob, checkIndex: CheckIndex | undefined): Promise<number> {
  const { flags, io, api } = context;
  const { job } = read;
  const completed = canonicalise({ ...job, namespace: job.namespace ?? (context.namespace || "default") });
  const answer = await api.read("jobs.register", JobRegisterResponse, {
    body: registerBody(context, read, checkIndex),
    query: { namespace: job.namespace ?? undefined },
  });
  if (!answer.ok) {
    if (!answer.failure.message.includes("Enforcing job modify index"))
      return fail(context, "Error submitting job: ", locatedFailure(answer.failure, read));
    const text = /\((Enforcing[\s\S]*)\)$/.exec(answer.failure.message)?.[1] ?? answer.failure.message;
    io.err(`${text}\nJob not updated\n`);
    return 1;
  }
  if (answer.value.warnings !== "") io.out(`Job Warnings:\n${located(answer.value.warnings, read)}\n\n`);
  const page = `jobs/${encodeURIComponent(completed.id ?? "")}@${completed.namespace ?? "default"}`;
  const { evalId, rolloutId } = answer.value;
  if (flags.bool("detach") || (evalId === "" && rolloutId === "")) {
    io.out("Job registration successful\n");
    if (evalId !== "") io.out(`Evaluation ID: ${evalId}\n`);
    const nextMs = nextPeriodicLaunchMs(completed.periodic as PeriodicConfig | null, context.nowMs());
    if (evalId === "" && nextMs !== undefined) io.out(`Approximate next launch time: ${timestamp(nextMs)}\n`);
    await uiHint(context, "View this job", page);
    return 0;
  }
  const code = await followChange(
    context,
    { id: completed.id ?? "", namespace: completed.namespace ?? "default" },
    answer.value,
  );
  await uiHint(context, "View this job", page, "\n");
  return code === 0 && rolloutId === "" ? confirmRunning(context, completed, answer.value.evalCreateIndex) : code;
}

/**
 * Checks whether the job actually runs, and returns the exit code. This is needed because an evaluation also succeeds
 * if it had nothing to do. The check is skipped if the program was invoked as `nomad`, because scripts written for
 * Nomad expect exit code 0 here.
 */
export async function confirmRunning(context: Context, job: JobDraft, evalIndex: number): Promise<number> {
  if (context.program === product.compatibleName) return 0;
  const [id, namespace] = [job.id ?? "", job.namespace ?? "default"];
  const allocs = await untilAnswered(context, () =>
    context.api.list("job.allocations", AllocListStub, { params: { id }, query: { namespace } }),
  );
  if (!allocs.ok) return fail(context, "Error querying allocations: ", allocs.failure);
  const wanted = allocs.value.filter((alloc) => alloc.desiredStatus === "run");
  // A system job has one instance for each node that fits, which may be none.
  if (wanted.length === 0 && (job.type === "system" || job.type === "sysbatch"))
    return explainNowhere(context, id, namespace);
  if (job.type === "batch" || job.type === "sysbatch") hintAtFinished(context, wanted, evalIndex);
  // Registering a job again without a change leaves its failed allocations as they are.
  const failed = wanted.filter((alloc) => alloc.clientStatus === "failed");
  if (failed.length === 0)
    return (
      (await explainFailedDeployment(context, id, namespace)) ||
      reportRetry(context, wanted) ||
      reportUnknown(context, wanted) ||
      followPending(context, wanted, evalIndex)
    );
  const ids = failed.map((alloc) => shortId(alloc.id)).join(", ");
  const message = `The job has not changed, so its failed allocations were not started again: ${ids}`;
  const hint = "change the job to start them again; a new value in its `meta` block is enough";
  return fail(context, "", err("invalid", message, { hint }).failure);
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

function explainNowhere(context: Context, id: string, namespace: string): number {
  const message = `No node may run the job ${JSON.stringify(id)} now. It starts on each node that meets its constraints.`;
  const hint = `\`${whyCommand({ id, namespace })}\` says what keeps each node from running it`;
  fail(context, "", err("invalid", message, { hint }).failure);
  return EXIT_NOT_PLACED;
}

/**
 * Reports an error if the latest deployment of the job has failed. Registering an unchanged job starts no new
 * deployment, so the rollout remains incomplete.
 */
async function explainFailedDeployment(context: Context, id: string, namespace: string): Promise<number> {
  const latest = await untilAnswered(context, () => latestDeployment(context, id, namespace));
  if (!latest.ok) return fail(context, "Error retrieving deployments: ", latest.failure);
  if (latest.value?.status !== "failed") return 0;
  const message = `The job has not changed, and its last deployment has failed: ${deploymentFailureText(latest.value)}`;
  const hint = "change the job to start a new deployment; a new value in its `meta` block is enough";
  return fail(context, "", err("invalid", message, { hint }).failure);
}

function registerBody({ flags }: Context, read: ReadJob, checkIndex: CheckIndex | undefined): string {
  const submission = {
    Source: read.source,
    Format: read.format,
    VariableFlags: Object.fromEntries(
      flags.list("var").map((pair) => pair.split(/=(.*)/s).slice(0, 2) as [string, string]),
    ),
    Variables: read.variables,
  };
  const rest = {
    Submission: submission,
    EnforceIndex: checkIndex !== undefined,
    ...(typeof checkIndex === "string" ? { CheckToken: checkIndex } : { JobModifyIndex: checkIndex ?? 0 }),
    PreserveCounts: flags.bool("preserve-counts"),
    PreserveResources: flags.bool("preserve-resources"),
    PolicyOverride: flags.bool("policy-override"),
    EvalPriority: flags.int("eval-priority") ?? 0,
  };
  return `{"Job":${encodeJsonDraft(Job, read.job)},${encodeValue(rest).slice(1)}`;
}
