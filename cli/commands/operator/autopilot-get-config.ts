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
  path: ["operator", "autopilot", "get-config"],
  summary: "Display the current Autopilot configuration",
  usage: "[options]",
  help: "Shows the rules by which the leader promotes and removes servers.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const found = await context.api.call("autopilot.read");
  if (!found.ok) return fail(context, "Error querying Autopilot configuration: ", found.failure);
  if (wantsFormatted(context)) return showFormatted(context, found.value.body);
  for (const [name, value] of Object.entries(JSON.parse(found.value.body) as object))
    if (!name.endsWith("Index")) context.io.out(`${name} = ${String(value)}\n`);
  return 0;
}
