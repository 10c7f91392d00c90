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
  path: ["agent-info"],
  summary: "Display status information about the local agent",
  usage: "[options]",
  help: "Shows the state of the agent's client, of Raft and of gossip. A template gets .Config, .Member and .Stats.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

type Stats = Readonly<Record<string, Readonly<Record<string, string>>>>;

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const answer = await context.api.call("agent.self");
  if (!answer.ok) return fail(context, "Error querying agent info: failed querying self endpoint: ", answer.failure);
  const { body } = answer.value;
  const { config, member, stats } = JSON.parse(body) as { config: unknown; member: unknown; stats: Stats };
  if (wantsFormatted(context)) {
    const data = context.flags.has("t") ? JSON.stringify({ Config: config, Member: member, Stats: stats }) : body;
    return showFormatted(context, data, "Error formatting output: ", "*api.AgentSelf");
  }
  for (const [part, values] of Object.entries(stats)) {
    const lines = Object.entries(values).map(([name, value]) => `  ${name} = ${value}\n`);
    context.io.out(`${part}\n${lines.join("")}`);
  }
  return 0;
}
