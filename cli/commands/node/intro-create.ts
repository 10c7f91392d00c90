import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["node", "intro", "create"],
  summary: "Generate a node introduction token",
  usage: "[options]",
  help: "Creates a token with which new nodes register. Give it to their agents with -client-intro-token.",
  usesApi: true,
  flags: [
    { name: "node-name", type: "text", value: "name", help: "Admits only nodes with this name." },
    {
      name: "node-pool",
      type: "text",
      value: "pool",
      help: "The pool that the nodes may join. By default, it is `default`.",
    },
    {
      name: "ttl",
      type: "text",
      value: "duration",
      help: "The lifetime of the token. The server has a default and an upper limit.",
    },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { api, flags, io } = context;
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const body = JSON.stringify({
    TTL: flags.text("ttl"),
    NodeName: flags.text("node-name"),
    NodePool: flags.text("node-pool"),
  });
  const answer = await api.call("node.introduce", { body });
  if (!answer.ok) return fail(context, "Error generating introduction token: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const { JWT: token } = JSON.parse(answer.value.body) as { JWT: string };
  io.out(`Successfully generated client introduction token:\n\n${token}\n`);
  return 0;
}
