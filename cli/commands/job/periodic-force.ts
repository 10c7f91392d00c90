import { PeriodicForceResponse } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { followLaunch } from "./confirm-running.ts";
import { findJobToChange } from "./find.ts";
import { overrideQuery, policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "periodic", "force"],
  summary: "Force the launch of a periodic job",
  usage: "[options] <job id>",
  help: "Launches a periodic job now, whatever its schedule says, and even if it prohibits overlaps and another instance runs.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    policyOverrideFlag,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job id>");
  const found = await findJobToChange(context, wanted, { kind: "periodic job(s)", isWanted: (job) => job.periodic });
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const answer = await context.api.read("job.periodic.force", PeriodicForceResponse, {
    params: { id },
    query: { namespace, ...overrideQuery(context) },
  });
  if (!answer.ok) return fail(context, `Error forcing periodic job ${JSON.stringify(id)}: `, answer.failure);
  const { evalId } = answer.value;
  if (!flags.bool("detach")) return followLaunch(context, found.value, evalId);
  io.out(`Force periodic successful\nEvaluation ID: ${evalId}\n`);
  return 0;
}
