import { product } from "#core/base";
import { HostVolume, HostVolumeStub } from "#core/model";
import { encodeJson } from "#core/wire";
import { allocationTable, columns, keyValues, sizeText } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findCsiVolume } from "./csi.ts";
import { listCsiVolumes, showCsiVolume, showCsiVolumes } from "./csi-status.ts";
import { findVolume, typeFlag, typeOf, volumeTable } from "./find.ts";

export const command: Command = {
  path: ["volume", "status"],
  summary: "Display status information about a volume",
  usage: "[options] <volume>",
  help: "Shows a dynamic host volume or a CSI volume, and the allocations that use it. Without an argument, lists all of them.\n`node status` also shows the volumes from the configuration of a node.",
  usesApi: true,
  flags: [
    ...jsonAndTemplateFlags,
    {
      name: "node",
      type: "text",
      value: "node",
      help: "Lists only the host volumes of the node whose id begins with this prefix.",
    },
    { name: "node-pool", type: "text", value: "pool", help: "Lists only the host volumes in this node pool." },
    { name: "short", type: "bool", help: "Leaves out the capabilities and allocations." },
    typeFlag,
    { name: "verbose", type: "bool", help: "Shows ids and times in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args } = context;
  if (args.length > 1) return failUsage(context, "This command takes either no arguments or one: <volume>");
  const [wanted, type] = [args[0], typeOf(context)];
  if (!type.ok) return fail(context, "", type.failure);
  return wanted === undefined ? listAll(context, type.value) : showOne(context, wanted, type.value);
}

async function listAll(context: Context, type: string): Promise<number> {
  const { flags, io, program } = context;
  const code = type === "csi" ? 0 : await list(context);
  const isForHosts = wantsFormatted(context) || flags.has("node") || flags.has("node-pool");
  if (code !== 0 || type === "host" || (type === "" && isForHosts)) return code;
  const volumes = await listCsiVolumes(context);
  // Without `-type`, scripts written for Nomad expect a section about CSI volumes even if there are none.
  const isOptional = type === "" && program !== product.compatibleName;
  if (isOptional && (volumes.ok ? volumes.value.length === 0 : volumes.failure.code === "denied")) return 0;
  if (!volumes.ok) return fail(context, "Error listing CSI volumes: ", volumes.failure);
  if (type === "") io.out("\n");
  return showCsiVolumes(context, volumes.value);
}

/** Shows the CSI volume with exactly this id. Otherwise, host volumes are searched before the prefixes of CSI volumes. */
async function showOne(context: Context, wanted: string, type: string): Promise<number> {
  const csi = type === "host" ? undefined : await findCsiVolume(context, wanted);
  if (csi?.ok && (csi.value.id === wanted || type === "csi")) return showCsiVolume(context, csi.value);
  const host = type === "csi" ? undefined : await findVolume(context, wanted);
  if (host?.ok) return show(context, host.value);
  if (csi?.ok) return showCsiVolume(context, csi.value);
  if (host) fail(context, "Error listing host volumes: ", host.failure);
  const isRepeated =
    host !== undefined && csi?.failure.code !== "invalid" && context.program !== product.compatibleName;
  return csi && !isRepeated ? fail(context, "Error listing CSI volumes: ", csi.failure) : 1;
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

async function show(context: Context, { id, namespace }: HostVolumeStub): Promise<number> {
  const { api, flags, io } = context;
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
