import { JobRegisterResponse } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { followUntilRunning } from "./confirm-running.ts";
import { findJobToChange } from "./find.ts";
import { versionNumber } from "./versions.ts";
import { overrideQuery, policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "revert"],
  summary: "Revert to a prior version of the job",
  usage: "[options] <job> <version|tag>",
  help: "Registers an earlier version of a job again, as a new version, and follows its evaluation. The version is given by its number or its tag.",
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
  const [wanted, version] = args;
  if (wanted === undefined || version === undefined || args.length > 2)
    return failUsage(context, "This command takes two arguments: <job> <version|tag>");
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const number = await versionNumber(context, found.value, version);
  if (!number.ok) return fail(context, "Error retrieving job versions: ", number.failure);
  const answer = await api.read("job.revert", JobRegisterResponse, {
    params: { id },
    query: { namespace, ...overrideQuery(context) },
    body: encodeValue({ JobID: id, JobVersion: number.value }),
  });
  if (!answer.ok) return fail(context, "Error retrieving job versions: ", answer.failure);
  const { evalId, rolloutId, warnings } = answer.value;
  if (warnings !== "") io.out(`Job Warnings:\n${warnings}\n\n`);
  if (evalId === "" && rolloutId === "") return 0;
  if (flags.bool("detach")) {
    if (evalId !== "") io.out(`Evaluation ID: ${evalId}\n`);
    return 0;
  }
  return followUntilRunning(context, found.value, answer.value);
}
