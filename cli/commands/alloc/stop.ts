import { monitorEvaluation } from "#cli/commands/job";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { chooseAllocation } from "./find.ts";

export const command: Command = {
  path: ["alloc", "stop"],
  summary: "Stop and reschedule a running allocation",
  usage: "[options] <allocation>",
  help: "Stops an allocation. A new one takes its place, possibly on another node.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Prints the id of the evaluation instead of following it." },
    {
      name: "no-shutdown-delay",
      type: "bool",
      help: "Does not wait for the shutdown_delay of the group and its tasks.",
    },
    {
      name: "reschedule",
      type: "bool",
      help: "Prefers another node, and counts as a rescheduling attempt. Also replaces a failed allocation.",
    },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api, io } = context;
  const [wanted] = args;
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <alloc-id>");
  const alloc = await chooseAllocation(context, wanted);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const { id, namespace, clientStatus, nextAllocation } = alloc.value;
  const query = { namespace, no_shutdown_delay: flags.bool("no-shutdown-delay"), reschedule: flags.bool("reschedule") };
  const stopped = await api.call("allocation.stop", { params: { id }, query });
  if (!stopped.ok) return fail(context, "Error stopping allocation: ", stopped.failure);
  if (clientStatus === "complete") hint(context, "the allocation had already ended");
  if (clientStatus === "failed" && nextAllocation === "" && !flags.bool("reschedule"))
    hint(context, "the allocation had already failed, so its `reschedule` block applies; -reschedule replaces it now");
  const { EvalID: evalId } = JSON.parse(stopped.value.body) as { readonly EvalID: string };
  if (!flags.bool("detach")) return monitorEvaluation(context, evalId, flags.bool("verbose"));
  io.out(`${evalId}\n`);
  return 0;
}
