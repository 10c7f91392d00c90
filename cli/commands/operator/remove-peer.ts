import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["operator", "raft", "remove-peer"],
  summary: "Remove a server from the Raft configuration",
  usage: "[options]",
  help: "Removes a server that is gone for good. If it still runs, autopilot adds it again.",
  usesApi: true,
  flags: [{ name: "peer-id", type: "text", value: "id", help: "The id from `operator raft list-peers`." }],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const id = context.flags.text("peer-id");
  if (!id) return fail(context, "", { code: "invalid", message: "Missing peer id required", hint: "use -peer-id" });
  const answer = await context.api.call("raft.removePeer", { query: { id } });
  if (!answer.ok) return fail(context, "Error removing peer: ", answer.failure);
  context.io.out(`Removed peer with id "${id}"\n`);
  return 0;
}
