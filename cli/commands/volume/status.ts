import { failure, product } from "#core/base";
import { HostVolume, HostVolumeStub } from "#core/model";
import { encodeJson } from "#core/wire";
import { allocationTable, columns, keyValues, sizeText } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  hint,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findVolume, noVolume, typeFlag, typeOf, volumeTable } from "./find.ts";

export const command: Command = {
  path: ["volume", "status"],
  summary: "Display status information about a volume",
  usage: "[options] <volume>",
  help: "Shows a dynamic host volume and the allocations that use it. Without an argument, lists all of them.\n`node status` also shows the volumes from the configuration of a node.",
  usesApi: true,
  flags: [
    ...jsonAndTemplateFlags,
    {
      name: "node",
      type: "text",
      value: "node",
      help: "Lists only the volumes of the node whose id begins with this prefix.",
    },
    { name: "node-pool", type: "text", value: "pool", help: "Lists only the volumes in this node pool." },
    { name: "short", type: "bool", help: "Leaves out the capabilities and allocations." },
    typeFlag,
    { name: "verbose", type: "bool", help: "Shows ids and times in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io, program } = context;
  if (args.length > 1) return failUsage(context, "This command takes either no arguments or one: <volume>");
  const [wanted, type] = [args[0], typeOf(context)];
  if (!type.ok) return fail(context, "", type.failure);
  if (type.value === "csi") return showNoCsi(context, wanted);
  const code = await (wanted === undefined ? list(context) : show(context, wanted));
  // Without `-type`, scripts written for Nomad also expect a section about CSI volumes. The lines below add it.
  if (type.value === "host" || program !== product.compatibleName || wantsFormatted(context)) return code;
  if (wanted !== undefined) return code === 0 ? 0 : showNoCsi(context, wanted);
  io.out("\n");
  return code === 0 ? showNoCsi(context, wanted) : code;
}

async function showNoCsi(context: Context, wanted: string | undefined): Promise<number> {
  if (wanted !== undefined) return fail(context, "Error listing CSI volumes: ", failure("not_found", noVolume(wanted)));
  if (wantsFormatted(context)) return showFormatted(context, "[]");
  context.io.out("Container Storage Interface\n");
  context.io.err("No CSI volumes\n");
  hint(context, "this version does not support CSI volumes yet");
  return 0;
}

async function list(context: Context): Promise<number> {
  const { api, flags, io } = context;
  const node = flags.text("node");
  const filter = node === undefined ? undefined : `NodeID matches ${JSON.stringify(`^${node}`)}`;
  const query = { type: "host", filter, node_pool: flags.text("node-pool") };
  if (wantsFormatted(context)) {
    const answer = await api.call("volumes.list", { query });
    return answer.ok
      ? showFormatted(context, answer.value.body)
      : fail(context, "Error listing host volumes: ", answer.failure);
  }
  const volumes = await api.list("volumes.list", HostVolumeStub, { query });
  if (!volumes.ok) return fail(context, "Error listing host volumes: ", volumes.failure);
  io.out("Dynamic Host Volumes\n");
  if (volumes.value.length === 0) io.err("No dynamic host volumes\n");
  else io.out(`${volumeTable(volumes.value, flags.bool("verbose"))}\n`);
  return 0;
}

async function show(context: Context, wanted: string): Promise<number> {
  const { api, flags, io } = context;
  const found = await findVolume(context, wanted);
  if (!found.ok) return fail(context, "Error listing host volumes: ", found.failure);
  const { id, namespace } = found.value;
  const volume = await api.read("volume.read", HostVolume, { params: { id }, query: { namespace } });
  if (!volume.ok) return fail(context, "Error querying volume: ", volume.failure);
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(HostVolume, volume.value));
  const parts = [basics(volume.value), ...(flags.bool("short") ? [] : details(context, volume.value))];
  io.out(`${parts.join("\n\n")}\n`);
  return 0;
}

function basics(volume: HostVolume): string {
  return keyValues([
    ["ID", volume.id],
    ["Name", volume.name],
    ["Namespace", volume.namespace],
    ["Plugin ID", volume.pluginId],
    ["Node ID", volume.nodeId],
    ["Node Pool", volume.nodePool],
    ["Capacity", sizeText(volume.capacityBytes)],
    [
      "State",
      volume.operation === "" ? volume.state : `${volume.state} (its node still has to ${volume.operation} it)`,
    ],
    ["Host Path", volume.hostPath],
  ]);
}

function details({ flags, nowMs }: Context, { requestedCapabilities, allocations }: HostVolume): string[] {
  const modes = (requestedCapabilities ?? []).map(({ accessMode, attachmentMode }) => [accessMode, attachmentMode]);
  return [
    `Capabilities\n${columns([["Access Mode", "Attachment Mode"], ...modes])}`,
    `Allocations\n${allocations?.length ? allocationTable(allocations, flags.bool("verbose"), nowMs()) : "No allocations placed"}`,
  ];
}
