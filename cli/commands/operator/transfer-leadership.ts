import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["operator", "raft", "transfer-leadership"],
  summary: "Transfer the leadership to another server",
  usage: "[options]",
  help: "Makes another voter the leader. Name it by its id or by its address.",
  usesApi: true,
  flags: [
    { name: "peer-id", type: "text", value: "id", help: "The id from `operator raft list-peers`." },
    { name: "peer-address", type: "text", value: "address", help: "The RPC address of the server." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api, flags, io } = context;
  const query = { id: flags.text("peer-id"), address: flags.text("peer-address") };
  const answer = await api.call("raft.transfer", { query });
  if (!answer.ok) return fail(context, "Error transferring leadership to peer: ", answer.failure);
  io.out(`Transferred leadership to peer "${query.id ?? query.address}"\n`);
  return 0;
}
