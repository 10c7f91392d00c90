import { NodeChangeResponse } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findChosenNode } from "./find.ts";

export const command: Command = {
  path: ["node", "eligibility"],
  summary: "Toggle scheduling eligibility for a given node",
  usage: "[options] <node>",
  help: "Decides whether a node accepts new allocations. Those that it already runs stay. To move them, use `node drain`.",
  usesApi: true,
  flags: [
    { name: "disable", type: "bool", help: "Stops new allocations from being placed on the node." },
    { name: "enable", type: "bool", help: "Allows new allocations on the node." },
    { name: "self", type: "bool", help: "Chooses the node of the agent that answers." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  const enable = flags.bool("enable");
  if (enable === flags.bool("disable"))
    return failUsage(context, "Either the '-enable' or '-disable' flag must be set");
  if (args.length !== (flags.bool("self") ? 0 : 1))
    return failUsage(context, "Node ID must be specified if -self isn't being used");
  const found = await findChosenNode(context);
  if (!found.ok) return fail(context, "", found.failure);
  const { id } = found.value;
  const eligibility = enable ? "eligible" : "ineligible";
  const answer = await api.read("node.eligibility", NodeChangeResponse, {
    params: { id },
    body: encodeValue({ NodeID: id, Eligibility: eligibility }),
  });
  if (!answer.ok) return fail(context, "Error updating scheduling eligibility: ", answer.failure);
  io.out(`Node ${JSON.stringify(id)} scheduling eligibility set: ${eligibility} for scheduling\n`);
  return 0;
}
