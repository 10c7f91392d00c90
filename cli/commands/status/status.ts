import type { Command, Context } from "#cli/shell";
import { jsonAndTemplateFlags, fail, failUsage } from "#cli/shell";
import { runAllocStatus } from "#cli/commands/alloc";
import { runEvalStatus } from "#cli/commands/eval";
import { runStatus } from "#cli/commands/job";
import { runNodeStatus } from "#cli/commands/node";
import { type Kind, resolveId } from "./resolve.ts";

export const command: Command = {
  path: ["status"],
  summary: "Display the status output for a resource",
  usage: "[options] <identifier>",
  help: "Shows the status of the job, allocation, node or evaluation whose id begins with the argument.\nWithout an argument, lists all jobs.",
  usesApi: true,
  flags: [{ name: "verbose", type: "bool", help: "Shows ids and times in full." }, ...jsonAndTemplateFlags],
  run,
};

const show: Readonly<Record<Kind, (context: Context) => Promise<number>>> = {
  jobs: runStatus,
  allocs: runAllocStatus,
  nodes: runNodeStatus,
  evals: runEvalStatus,
};

async function run(context: Context): Promise<number> {
  const wanted = context.args[0];
  if (context.args.length > 1) return failUsage(context, "This command takes either no arguments or one: <identifier>");
  if (wanted === undefined) return runStatus(context);
  const found = await resolveId(context, wanted);
  return found.ok ? show[found.value.kind](context) : fail(context, "", found.failure);
}
