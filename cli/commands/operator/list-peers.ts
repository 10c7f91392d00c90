import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["operator", "raft", "list-peers"],
  summary: "Display the current Raft peer configuration",
  usage: "[options]",
  help: "Lists the servers that receive the log, and shows which of them vote.",
  usesApi: true,
  flags: [
    { name: "stale", type: "bool", help: "Lets any server answer. Use this while the region has no leader." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("raft.configuration", {
    query: { stale: context.flags.bool("stale") || undefined },
  });
  if (!answer.ok) return fail(context, "Failed to retrieve raft configuration: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const { Servers: peers } = JSON.parse(answer.value.body) as { Servers: Peer[] };
  context.io.out(`${columns([["Node", "ID", "Address", "State", "Voter", "RaftProtocol"], ...peers.map(row)])}\n`);
  return 0;
}

type Peer = Record<"Node" | "ID" | "Address" | "RaftProtocol", string> & Record<"Leader" | "Voter", boolean>;

function row(peer: Peer): (string | boolean)[] {
  return [peer.Node, peer.ID, peer.Address, peer.Leader ? "leader" : "follower", peer.Voter, peer.RaftProtocol];
}
