import { failure } from "#core/base";
import { type CSIInfo, CSIPlugin, CSIPluginListStub } from "#core/model";
import { encodeJson } from "#core/wire";
import { allocationTable, columns, idShower, keyValues } from "#cli/render";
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
  help: "Shows a CSI plugin and the health of its instances. Without an argument, lists all plugins.\n`node status -verbose` shows the task drivers of a node, and `volume status` the plugins of host volumes.",
  usesApi: true,
  flags: [
    { name: "type", type: "text", value: "type", help: "The type of plugin. The only one is csi." },
    ...jsonAndTemplateFlags,
    { name: "short", type: "bool", help: "Leaves out the instances and allocations." },
    { name: "verbose", type: "bool", help: "Shows ids in full, and the capabilities of each instance." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io, program } = context;
  const [prefix, type] = [args[0], flags.text("type") ?? "csi"];
  if (args.length > 1) return failUsage(context, "This command takes either no arguments or one: <plugin>");
  if (type !== "csi") return fail(context, "", failure("invalid", `Unsupported plugin type: ${type}`));
  const found = await api.list("plugins.list", CSIPluginListStub, { query: { type, prefix } });
  if (!found.ok) return fail(context, "Error listing plugins: ", found.failure);
  const plugins = found.value;
  if (prefix !== undefined) {
    const [first] = plugins;
    if (!first)
      return fail(
        context,
        "Error listing plugins: ",
        failure("not_found", `no plugins with prefix or ID ${JSON.stringify(prefix)} found`),
      );
    if (first.id === prefix || plugins.length === 1) return show(context, first.id);
  }
  if (wantsFormatted(context))
    return showFormatted(context, `[${plugins.map((plugin) => encodeJson(CSIPluginListStub, plugin)).join(",")}]`);
  io.out("Container Storage Interface\n");
  if (plugins.length > 0) io.out(`${table(plugins)}\n`);
  else {
    io.err("No CSI plugins\n");
    hint(
      context,
      `a plugin is a task with a csi_plugin block; \`${program} node status -verbose NODE\` shows the task drivers`,
    );
  }
  return 0;
}

function table(plugins: readonly CSIPluginListStub[]): string {
  const rows = plugins.map((plugin) => [
    plugin.id,
    plugin.provider,
    `${plugin.controllersHealthy}/${plugin.controllersExpected}`,
    `${plugin.nodesHealthy}/${plugin.nodesExpected}`,
  ]);
  return columns([["ID", "Provider", "Controllers Healthy/Expected", "Nodes Healthy/Expected"], ...rows]);
}

async function show(context: Context, id: string): Promise<number> {
  const found = await context.api.read("plugin.read", CSIPlugin, { params: { id } });
  if (!found.ok) return fail(context, "Error querying plugin: ", found.failure);
  const plugin = found.value;
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(CSIPlugin, plugin));
  const basics = keyValues([
    ["ID", plugin.id],
    ["Provider", plugin.provider],
    ["Version", plugin.version],
    ["Controllers Healthy", plugin.controllersHealthy],
    ["Controllers Expected", plugin.controllersExpected],
    ["Nodes Healthy", plugin.nodesHealthy],
    ["Nodes Expected", plugin.nodesExpected],
  ]);
  context.io.out(`${[basics, ...(context.flags.bool("short") ? [] : details(context, plugin))].join("\n\n")}\n`);
  return 0;
}

function details({ flags, nowMs }: Context, { controllers, nodes, allocations }: CSIPlugin): string[] {
  const isVerbose = flags.bool("verbose");
  const instances = Object.entries({ controller: controllers, node: nodes }).flatMap(([role, infos]) =>
    Object.entries(infos ?? {}).map(([nodeId, info]) => [
      idShower(isVerbose)(nodeId),
      role,
      info.healthDescription,
      ...(isVerbose ? [capabilitiesOf(info)] : []),
    ]),
  );
  return [
    ...(instances.length === 0
      ? []
      : [
          `Instances\n${columns([["Node ID", "Type", "Health", ...(isVerbose ? ["Capabilities"] : [])], ...instances])}`,
        ]),
    `Allocations\n${allocations?.length ? allocationTable(allocations, isVerbose, nowMs()) : "No allocations placed"}`,
  ];
}

function capabilitiesOf({ controllerInfo, nodeInfo }: CSIInfo): string {
  const names = Object.entries({ ...controllerInfo, ...nodeInfo }).flatMap(([name, value]) =>
    value === true ? [name.replace(/^(supports|requires)/, "")] : [],
  );
  return names.join(",");
}
