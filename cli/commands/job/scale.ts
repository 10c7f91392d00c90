import { err, type Failure, ok, product, type Result } from "#core/base";
import { isSystemJob, Job, JobRegisterResponse } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, hint } from "#cli/shell";
import { parseCheckIndex } from "./check-index.ts";
import { confirmChanged } from "./confirm-running.ts";
import { findJobToChange } from "./find.ts";
import { monitorEvaluation } from "./monitor.ts";
import { policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "scale"],
  summary: "Change the count of a Nomad job group",
  usage: "[options] <job> [<group>] <count>",
  help: "Changes how many allocations of a group run, and follows the evaluation. The group can be left out if the job has only one.\nA scaling policy of the group limits the count.",
  usesApi: true,
  flags: [
    {
      name: "check-index",
      type: "text",
      value: "index",
      help: "Scales the job only if it still has this modify index.",
    },
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    policyOverrideFlag,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [wanted, ...rest] = args;
  const countText = rest.at(-1);
  if (wanted === undefined || countText === undefined || args.length > 3)
    return fail(context, "", err("invalid", "Command requires at least two arguments and no more than three").failure);
  const count = parseCount(countText);
  if (!count.ok) return fail(context, "Failed to convert count string to int: ", count.failure);
  const checkIndex = parseCheckIndex(flags.text("check-index"));
  if (!checkIndex.ok) return fail(context, "", checkIndex.failure);
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const options = { params: { id }, query: { namespace } };
  const job = await context.api.read("job.read", Job, options);
  if (!job.ok) return fail(context, "Error querying job: ", job.failure);
  const group = groupOf(job.value, rest.length === 2 ? rest[0] : undefined);
  if (!group.ok) return fail(context, "", group.failure);
  const answer = await context.api.read("job.scale", JobRegisterResponse, {
    ...options,
    body: encodeValue({
      Target: { Namespace: namespace, Job: id, Group: group.value },
      Count: count.value,
      PolicyOverride: flags.bool("policy-override"),
      Message: `submitted using the ${context.program === product.compatibleName ? "Nomad" : product.displayName} CLI`,
      JobModifyIndex: checkIndex.value ?? 0,
    }),
  });
  if (!answer.ok) return fail(context, "Error submitting scaling request: ", answer.failure);
  const { evalId, warnings } = answer.value;
  if (warnings !== "") io.out(`Job Warnings:\n${warnings}\n\n`);
  if (job.value.stop) hint(context, "the job is stopped, so nothing runs until `drover job start` starts it");
  if (flags.bool("detach") || evalId === "") {
    io.out(`Job scale successful\n${evalId === "" ? "" : `Evaluation ID: ${evalId}\n`}`);
    return 0;
  }
  const code = await monitorEvaluation(context, evalId, flags.bool("verbose"));
  // The evaluation of a system job also succeeds if no node may run it.
  if (code !== 0 || count.value === 0 || !isSystemJob(job.value)) return code;
  return confirmChanged(context, found.value, answer.value.evalCreateIndex);
}

function parseCount(text: string): Result<number> {
  const isWhole = /^[-+]?\d+$/.test(text) && Number.isSafeInteger(Number(text));
  return isWhole
    ? ok(Number(text))
    : err("invalid", `strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`, {
        hint: text.startsWith("-")
          ? "write options before the other arguments"
          : "give a whole number as the last argument, after the job and the group",
      });
}

/** Finds the named group, or the only one. */
function groupOf({ taskGroups }: Job, wanted: string | undefined): Result<string> {
  const names = (taskGroups ?? []).map(({ name }) => name);
  const groups = `its groups are ${names.join(", ")}`;
  const refuse = (message: string): { ok: false; failure: Failure } => err("invalid", message, { hint: groups });
  if (wanted !== undefined) return names.includes(wanted) ? ok(wanted) : refuse(`Group ${wanted} not found within job`);
  return names.length === 1 ? ok(names[0] as string) : refuse("Group name required");
}
