import { JobRegisterResponse } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findJobToChange } from "./find.ts";
import { monitorEvaluation } from "./monitor.ts";

export const command: Command = {
  path: ["job", "eval"],
  summary: "Force an evaluation for the job",
  usage: "[options] <job>",
  help: "Creates an evaluation for a job, even if the job has not changed, and follows it.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    {
      name: "force-reschedule",
      type: "bool",
      help: "Replaces failed allocations now, even if their reschedule block asks for a delay or allows no more attempts.",
    },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJobToChange(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const answer = await context.api.read("job.evaluate", JobRegisterResponse, {
    params: { id },
    query: { namespace },
    body: encodeValue({ JobID: id, EvalOptions: { ForceReschedule: flags.bool("force-reschedule") } }),
  });
  if (!answer.ok) return fail(context, "Error evaluating job: ", answer.failure);
  const { evalId } = answer.value;
  if (!flags.bool("detach")) return monitorEvaluation(context, evalId, flags.bool("verbose"));
  io.out(`Created eval ID: ${JSON.stringify(flags.bool("verbose") ? evalId : evalId.slice(0, 8))}\n`);
  return 0;
}
