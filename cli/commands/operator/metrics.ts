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
  path: ["operator", "metrics"],
  summary: "Retrieve the metrics of an agent",
  usage: "[options]",
  help: "Prints the metrics of the agent that -address names.",
  usesApi: true,
  flags: [
    { name: "format", type: "text", value: "format", help: "With prometheus, prints the text format of Prometheus." },
    { name: "pretty", type: "bool", help: "Indents the JSON." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  if (flags.has("format") && wantsFormatted(context))
    return failUsage(context, "-format cannot be combined with -json or -t");
  const answer = await api.call("metrics.read", {
    query: { format: flags.text("format"), pretty: flags.bool("pretty") || undefined },
  });
  if (!answer.ok) return fail(context, "Error getting metrics: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  io.out(`${answer.value.body.trimEnd()}\n`);
  return 0;
}
