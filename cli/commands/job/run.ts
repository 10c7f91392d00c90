import { err } from "#core/base";
import { canonicalise } from "#core/jobspec";
import { Job, JobRegisterResponse, nextPeriodicLaunchMs, type PeriodicConfig } from "#core/model";
import { encodeJsonDraft, encodeValue, indentJson } from "#core/wire";
import { timestamp } from "#cli/render";
import { type Command, type Context, fail, failUsage, hint, uiHint } from "#cli/shell";
import { type CheckIndex, parseCheckToken } from "./check-index.ts";
import { followUntilRunning } from "./confirm-running.ts";
import { readJobWithTemplates } from "./inline-templates.ts";
import { inRegionOf, jobFileFlags, type ReadJob, vaultNamespaceFlag } from "./job-file.ts";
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
    else if (completed.periodic?.enabled) hint(context, "the schedule of the job has no next launch; check its dates");
    await uiHint(context, "View this job", page);
    return 0;
  }
  const code = await followUntilRunning(
    context,
    { id: completed.id ?? "", namespace: completed.namespace ?? "default" },
    answer.value,
  );
  await uiHint(context, "View this job", page, "\n");
  return code;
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
