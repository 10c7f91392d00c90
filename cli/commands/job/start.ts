import { err } from "#core/base";
import { Job, JobRegisterResponse, JobSubmission } from "#core/model";
import { encodeJson, encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { nextLaunch } from "./children.ts";
import { followUntilRunning } from "./confirm-running.ts";
import { findJobToChange } from "./find.ts";
import { overrideQuery, policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "start"],
  aliases: [["start"]],
  summary: "Start a stopped job",
  usage: "[options] <job>",
  help: "Starts a stopped job again without changes, and follows its evaluation.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    policyOverrideFlag,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const options = { params: { id }, query: { namespace } };
  const read = await api.read("job.read", Job, options);
  if (!read.ok) return fail(context, "Error querying job: ", read.failure);
  const job = read.value;
  if (!job.stop) {
    const hint = `\`${context.program} job status ${id}\` shows what it does`;
    return fail(context, "", err("invalid", `Job ${JSON.stringify(id)} has not been stopped`, { hint }).failure);
  }
  const answer = await api.read("jobs.register", JobRegisterResponse, {
    query: { namespace, ...overrideQuery(context) },
    body: await registration(context, job),
  });
  if (!answer.ok) return fail(context, "Error starting job: ", answer.failure);
  const { evalId, rolloutId, warnings } = answer.value;
  if (warnings !== "") io.out(`Job Warnings:\n${warnings}\n\n`);
  if ((evalId === "" && rolloutId === "") || flags.bool("detach")) {
    io.out("Job start successful\n");
    const next = nextLaunch({ ...job, stop: false }, context.nowMs());
    if (evalId !== "") io.out(`Evaluation ID: ${evalId}\n`);
    else if (next !== undefined) io.out(`Approximate next launch time: ${next}\n`);
    return 0;
  }
  return followUntilRunning(context, job, answer.value);
}

/**
 * Builds a request that registers the job again, with its source and without its stop flag. The server refuses the
 * request if the job changes in the meantime.
 */
async function registration({ api }: Context, job: Job): Promise<string> {
  const { id, namespace, version, jobModifyIndex } = job;
  const source = await api.read("job.submission", JobSubmission, { params: { id }, query: { namespace, version } });
  const submission = source.ok ? encodeJson(JobSubmission, source.value) : "null";
  const rest = encodeValue({ EnforceIndex: true, JobModifyIndex: jobModifyIndex });
  return `{"Job":${encodeJson(Job, { ...job, stop: false })},"Submission":${submission},${rest.slice(1)}`;
}
