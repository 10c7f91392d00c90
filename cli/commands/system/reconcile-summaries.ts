import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["system", "reconcile", "summaries"],
  summary: "Reconciles the summaries of all registered jobs",
  usage: "[options]",
  help: "Counts the allocations of all jobs again, and corrects the summaries that differ.",
  usesApi: true,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("system.reconcile");
  return answer.ok ? 0 : fail(context, "Error running system summary reconciliation: ", answer.failure);
}
