import { Allocation, Node, NodeListStub, outagesOf } from "#core/model";
import { product, type Result } from "#core/base";
import {
  allocationTable,
  columns,
  csiVolumeIds,
  keyValues,
  nodeDeviceParts,
  nodeVolumeParts,
  outageParts,
  timestamp,
} from "#cli/render";
import {
  allRegionsFlag,
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  nextPageHint,
  pageQuery,
  showFormatted,
  uiHint,
  wantsAllRegions,
  wantsFormatted,
} from "#cli/shell";
import { explained, findNodeStub, ownNodeId } from "./find.ts";
import { hostUsage } from "./host-usage.ts";
import { listInAllRegions, showInAnyRegion } from "./status-all-regions.ts";
import { nodeTable } from "./table.ts";

export const command: Command = {
  path: ["node", "status"],
  aliases: [["node-status"]],
  summary: "Display status information about nodes",
  usage: "[options] <node>",
  help: "Shows a node, its drivers, resources and allocations. Without an argument, lists all nodes.",
  usesApi: true,
  flags: [
    allRegionsFlag,
    { name: "allocs", type: "bool", help: "Counts the running allocations of each node." },
    { name: "filter", type: "text", value: "expression", help: "Lists only nodes that match the expression." },
    ...jsonAndTemplateFlags,
    { name: "os", type: "bool", help: "Shows the operating system." },
    {
      name: "page-token",
      type: "text",
      value: "token",
      help: "Begins the list at this token, which the previous page ended with.",
    },
    { name: "per-page", type: "int", value: "count", help: "Lists at most this many entries." },
    { name: "quiet", type: "bool", help: "Prints only the ids." },
    { name: "self", type: "bool", help: "Shows the node of the agent that answers." },
    { name: "short", type: "bool", help: "Leaves out the resources and events." },
    { name: "stats", type: "bool", help: "Shows resource usage in detail." },
    {
      name: "verbose",
      type: "bool",
      help: "Shows ids and times in full, the attributes, and why drivers are missing.",
    },
  ],
  run: (context) => runNodeStatus(context),
};

export async function runNodeStatus(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length > 1) return failUsage(context, "This command takes either one or no arguments");
  const wanted = flags.bool("self") ? await ownNodeId(context) : args[0];
  if (wanted === undefined) return wantsAllRegions(context) ? listInAllRegions(context) : list(context);
  if (wanted.length < 2) {
    io.err("Identifier must contain at least two characters.\n");
    return 1;
  }
  return wantsAllRegions(context) ? showInAnyRegion(context, wanted, show) : show(context, wanted);
}

async function list(context: Context): Promise<number> {
  const { flags, io, api } = context;
  const query = {
    ...pageQuery(context),
    os: flags.bool("os") || undefined,
  };
  const answer = await api.call("nodes.list", { query });
  if (!answer.ok) return fail(context, "Error querying node status: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body, "");
  const nodes = api.rowsOf(answer.value, NodeListStub);
  if (!nodes.ok) return fail(context, "Error querying node status: ", nodes.failure);
  if (nodes.value.length === 0) {
    io.out("No nodes registered\n");
    return 0;
  }
  if (flags.bool("quiet")) {
    io.out(`${nodes.value.map((node) => node.id).join("\n")}\n`);
    return 0;
  }
  io.out(`${await nodeTable(context, nodes.value)}\n`);
  nextPageHint(context, answer.value, "node status");
  await uiHint(context, "View and manage Nomad clients", "clients");
  return 0;
}

async function findNode(context: Context, wanted: string): Promise<Result<Node>> {
  const found = await findNodeStub(context, wanted, "prefix");
  if (!found.ok) return found;
  const node = await context.api.read("node.read", Node, { params: { id: found.value.id } });
  return node.ok ? node : explained(node);
}

async function show(context: Context, wanted: string): Promise<number> {
  const { flags, io } = context;
  const found = await findNode(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const node = found.value;
  if (wantsFormatted(context)) {
    const answer = await context.api.call("node.read", { params: { id: node.id } });
    return answer.ok
      ? showFormatted(context, answer.value.body, "")
      : fail(context, "Error querying node info: ", answer.failure);
  }
  const allocs = await context.api.list("node.allocations", Allocation, { params: { id: node.id } });
  if (!allocs.ok) return fail(context, "Error querying node allocations: ", allocs.failure);
  const parts = [basics(node, allocs.value, context.program !== product.compatibleName)];
  parts.push(...outageParts(outagesOf(node), context.nowMs()));
  if (!flags.bool("short"))
    parts.push(...details(node, allocs.value, flags.bool("verbose")), ...(await hostUsage(context, node)));
  parts.push(`Allocations\n${allocationsOf(allocs.value, flags.bool("verbose"), context.nowMs())}`);
  if (flags.bool("verbose")) parts.push(`Attributes\n${mapTable(node.attributes)}`, `Meta\n${mapTable(node.meta)}`);
  io.out(`${parts.join("\n\n")}\n`);
  await uiHint(context, "View client details and metrics", `clients/${node.id}`);
  return 0;
}

function basics(node: Node, allocs: readonly Allocation[], hasNotes: boolean): string {
  const names = (map: Readonly<Record<string, unknown>> | null): string =>
    Object.keys(map ?? {})
      .sort((a, b) => (a < b ? -1 : 1))
      .join(",");
  const healthy = Object.entries(node.drivers ?? {}).filter(([, driver]) => driver.detected && driver.healthy);
  const note = node.lastDrain?.meta?.["message"];
  return keyValues([
    ["ID", node.id],
    ["Name", node.name],
    ["Node Pool", node.nodePool],
    ["Class", node.nodeClass],
    ["DC", node.datacenter],
    ["Drain", node.drainStrategy !== null],
    ["Eligibility", node.schedulingEligibility],
    ...(hasNotes && note !== undefined && node.schedulingEligibility === "ineligible" ? [["Note", note] as const] : []),
    ["Status", node.status],
    ...(node.statusDescription === "" ? [] : [["Status Description", node.statusDescription] as const]),
    ["CSI Controllers", names(node.csiControllerPlugins)],
    ["CSI Drivers", names(node.csiNodePlugins)],
    ["Host Volumes", names(node.hostVolumes)],
    ["Host Networks", names(node.hostNetworks)],
    ["CSI Volumes", csiVolumeIds(allocs).join(",")],
    ["Drivers", healthy.map(([name]) => name).join(",")],
  ]);
}

function details(node: Node, allocs: readonly Allocation[], verbose: boolean): string[] {
  const drivers = Object.entries(node.drivers ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1));
  const driverRows = drivers.map(([name, driver]) => [
    name,
    driver.detected,
    driver.healthy,
    driver.healthDescription,
    timestamp(driver.updateTimeMs),
  ]);
  const events = (node.events ?? [])
    .toReversed()
    .map((event) => [timestamp(event.timestampMs), event.subsystem, event.message]);
  const live = allocs.filter(
    (alloc) => alloc.desiredStatus === "run" && (alloc.clientStatus === "running" || alloc.clientStatus === "pending"),
  );
  const parts = [
    `Node Events\n${columns([["Time", "Subsystem", "Message"], ...events])}`,
    `Allocated Resources\n${allocatedTable(node, live)}`,
    ...nodeDeviceParts(node, live, verbose),
  ];
  if (verbose)
    parts.unshift(`Drivers\n${columns([["Driver", "Detected", "Healthy", "Message", "Time"], ...driverRows])}`);
  if (verbose) parts.unshift(...nodeVolumeParts(node));
  return parts;
}

function allocatedTable(node: Node, live: readonly Allocation[]): string {
  const given = live.flatMap((alloc) => Object.values(alloc.allocatedResources?.tasks ?? {}));
  const cpu = given.reduce((sum, task) => sum + task.cpu.cpuShares, 0);
  const memory = given.reduce((sum, task) => sum + task.memory.memoryMb, 0);
  const disk = live.reduce((sum, alloc) => sum + (alloc.allocatedResources?.shared.diskMb ?? 0), 0);
  const total = node.nodeResources;
  const row = [
    `${cpu}/${total?.cpu.cpuShares ?? 0} MHz`,
    `${memory} MiB/${total?.memory.memoryMb ?? 0} MiB`,
    `${disk} MiB/${total?.disk.diskMb ?? 0} MiB`,
    live.length,
  ];
  return columns([["CPU", "Memory", "Disk", "Alloc Count"], row]);
}

function allocationsOf(allocs: readonly Allocation[], verbose: boolean, nowMs: number): string {
  if (allocs.length === 0) return "No allocations placed";
  const newest = allocs.toSorted((left, right) => right.createIndex - left.createIndex);
  const rows = newest.map((alloc) => ({ ...alloc, jobVersion: alloc.job?.version ?? 0 }));
  return allocationTable(rows, verbose, nowMs);
}

function mapTable(map: Readonly<Record<string, string>> | null): string {
  const pairs = Object.entries(map ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1));
  return pairs.length === 0 ? "<none>" : keyValues(pairs);
}
