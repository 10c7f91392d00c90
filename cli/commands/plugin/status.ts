import { failure } from "#core/base";
import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  hint,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["plugin", "status"],
  summary: "Display status information about CSI plugins",
  usage: "[options] [<plugin>]",
  help: "Lists the CSI plugins of the region, or those whose id begins with the argument. This version cannot run any.\n`node status -verbose` shows the task drivers of a node, and `volume status` the plugins of host volumes.",
  usesApi: true,
  flags: [
    { name: "type", type: "text", value: "type", help: "The type of plugin. The only one is csi." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

type Plugin = Record<"ID" | "Provider", string> & Record<`${"Controllers" | "Nodes"}${"Healthy" | "Expected"}`, number>;

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const [prefix, type] = [args[0], flags.text("type") ?? "csi"];
  if (args.length > 1) return failUsage(context, "This command takes either no arguments or one: <plugin>");
  if (type !== "csi") return fail(context, "", failure("invalid", `Unsupported plugin type: ${type}`));
  const answer = await api.call("plugins.list", { query: { type, prefix } });
  if (!answer.ok) return fail(context, "Error listing plugins: ", answer.failure);
  const plugins = JSON.parse(answer.value.body) as Plugin[];
  if (prefix !== undefined && plugins.length === 0)
    return fail(
      context,
      "Error listing plugins: ",
      failure("not_found", `no plugins with prefix or ID ${JSON.stringify(prefix)} found`),
    );
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  io.out("Container Storage Interface\n");
  if (plugins.length > 0) io.out(`${table(plugins)}\n`);
  else {
    io.err("No CSI plugins\n");
    hint(context, "this version cannot run CSI plugins yet; `drover node status -verbose NODE` shows the task drivers");
  }
  return 0;
}

function table(plugins: readonly Plugin[]): string {
  const rows = plugins.map((plugin) => [
    plugin.ID,
    plugin.Provider,
    `${plugin.ControllersHealthy}/${plugin.ControllersExpected}`,
    `${plugin.NodesHealthy}/${plugin.NodesExpected}`,
  ]);
  return columns([["ID", "Provider", "Controllers Healthy/Expected", "Nodes Healthy/Expected"], ...rows]);
}
