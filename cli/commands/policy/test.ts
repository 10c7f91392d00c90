import { randomUUID } from "node:crypto";
import { jobOperations, violationText } from "#core/admission";
import { RuleInput, violationsOf } from "#core/admission-rules";
import { err, ok, type Result } from "#core/base";
import { validateJob } from "#core/jobspec";
import { type Job, Namespace } from "#core/model";
import { empty } from "#core/schema";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { jobFileFlags, located, type ReadJob, readJob } from "#cli/commands/job";
import { readPolicyFile } from "./policy-file.ts";

const EXIT_VIOLATED = 2;

export const command: Command = {
  path: ["policy", "test"],
  summary: "Try an admission policy on a job file",
  usage: "[options] <policy file> <job file>",
  help: `Evaluates the rules of a file for a job. It needs no agent and stores nothing.
The exit code is 0 if the job meets all rules, ${EXIT_VIOLATED} if it does not, and 1 after any other error.`,
  usesApi: false,
  takesLateOptions: true,
  flags: [
    ...jobFileFlags,
    { name: "management", type: "bool", help: "Gives the caller a management token." },
    { name: "namespace", type: "text", value: "name", help: "The namespace, if the job names none." },
    { name: "namespace-meta", type: "list", value: "key=value", help: "Sets metadata of the namespace." },
    { name: "operation", type: "text", value: "name", help: `One of ${jobOperations.join(", ")}. Default register.` },
    { name: "previous", type: "text", value: "path", help: "The file of the job before the change." },
    { name: "role", type: "list", value: "name", help: "Gives the caller a role." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  const [policyPath, jobPath] = args;
  if (policyPath === undefined || jobPath === undefined || args.length > 2)
    return failUsage(context, "This command takes two arguments: <policy file> <job file>");
  const policy = await readPolicyFile(context, policyPath);
  if (!policy.ok) return fail(context, "", policy.failure);
  const read = await readCompleted(context, jobPath);
  if (!read.ok) return fail(context, "", read.failure);
  const input = await inputFor(context, read.value.completed);
  if (!input.ok) return fail(context, "", input.failure);
  const lines = violationsOf(policy.value.rules, input.value).map((each) => located(violationText(each), read.value));
  io.out(`${lines.join("\n") || "The job meets all rules"}\n`);
  return lines.length === 0 ? 0 : EXIT_VIOLATED;
}

/** Reads and validates a job file, and fills in the defaults that a server would add before it evaluates the rules. */
async function readCompleted(context: Context, path: string): Promise<Result<ReadJob & { readonly completed: Job }>> {
  const read = await readJob(context, path);
  if (!read.ok) return read;
  const { job } = read.value;
  const namespace = job.namespace || context.flags.text("namespace") || "default";
  const checked = validateJob({ ...job, region: job.region || "global", namespace }, { newId: randomUUID });
  const problems = checked.fatal ?? checked.errorText;
  return problems === ""
    ? ok({ ...read.value, completed: checked.job })
    : err("invalid", `${path}: ${problems.trimEnd()}`);
}

async function inputFor(context: Context, job: Job): Promise<Result<RuleInput>> {
  const { flags } = context;
  const operation = jobOperations.find((each) => each === (flags.text("operation") ?? "register"));
  if (operation === undefined) return err("invalid", `-operation must be one of ${jobOperations.join(", ")}`);
  const path = flags.text("previous");
  const previous = path === undefined ? ok(undefined) : await readCompleted(context, path);
  if (!previous.ok) return previous;
  const pairs = flags.list("namespace-meta").map((pair) => pair.split(/=(.*)/s));
  const meta = Object.fromEntries(pairs.map(([key = "", value = ""]) => [key, value]));
  const requester = {
    kind: "token",
    name: "",
    roles: flags.list("role"),
    policies: [],
    isManagement: flags.bool("management"),
  };
  const namespace = empty(Namespace, { name: job.namespace, meta });
  return ok(new RuleInput({ operation, job, previous: previous.value?.completed }, namespace, requester));
}
