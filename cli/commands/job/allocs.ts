import { AllocListStub } from "#core/model";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findJob } from "./find.ts";
import { allocationsOf } from "./status.ts";

export const command: Command = {
  path: ["job", "allocs"],
  summary: "List allocations for a job",
  usage: "[options] <job>",
  help: "Lists the allocations of a job, the newest first.",
  usesApi: true,
  flags: [
    { name: "all", type: "bool", help: "Includes allocations of earlier jobs with the same id." },
    ...jsonAndTemplateFlags,
    { name: "verbose", type: "bool", help: "Shows ids and times in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const options = { params: { id }, query: { namespace, all: flags.bool("all") || undefined } };
  const prefix = "Error retrieving allocations: ";
  if (wantsFormatted(context)) {
    const answer = await api.call("job.allocations", options);
    return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
  }
  const allocs = await api.list("job.allocations", AllocListStub, options);
  if (!allocs.ok) return fail(context, prefix, allocs.failure);
  io.out(`${allocationsOf(allocs.value, flags.bool("verbose"), context.nowMs())}\n`);
  return 0;
}
