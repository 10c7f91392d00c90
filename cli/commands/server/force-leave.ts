import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";

export const command: Command = {
  path: ["server", "force-leave"],
  aliases: [["server-force-leave"]],
  summary: "Force a server into the 'left' state",
  usage: "[options] <node>",
  help: "Declares that a failed server will not come back, so that the leader removes it from the quorum.\nUse the name from `server members`. A server that still runs joins again.",
  usesApi: true,
  flags: [{ name: "prune", type: "bool", help: "Also removes the server from the list of members." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, args, flags } = context;
  if (args.length !== 1) return failUsage(context, "This command takes one argument: <node>");
  await hintIfUnknown(context, args[0] as string);
  const answer = await api.call("agent.forceLeave", { query: { node: args[0], prune: String(flags.bool("prune")) } });
  if (!answer.ok) return fail(context, `Error force-leaving server ${args[0]}: `, answer.failure);
  return 0;
}

/** An unknown name is not an error, as in Nomad, because the request is passed on to servers that may know it. */
async function hintIfUnknown(context: Context, name: string): Promise<void> {
  const answer = await context.api.call("agent.members");
  if (!answer.ok) return;
  const { Members: members } = JSON.parse(answer.value.body) as { Members: { Name: string }[] };
  if (members.some((member) => member.Name === name)) return;
  hint(context, `this server knows no member "${name}"; use the whole name that \`drover server members\` shows`);
}
