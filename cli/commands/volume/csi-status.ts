import { shortId } from "#core/base";
import { CSIVolListStub, CSIVolume } from "#core/model";
import { encodeJson } from "#core/wire";
import { allocationTable, columns, keyValues, sizeText } from "#cli/render";
import { type Context, fail, showFormatted, wantsFormatted } from "#cli/shell";
import { csiVolumeTable } from "./csi.ts";

export function listCsiVolumes({ api }: Context) {
  return api.list("volumes.list", CSIVolListStub, { query: { type: "csi" } });
}

export async function showCsiVolumes(context: Context, volumes: readonly CSIVolListStub[]): Promise<number> {
  if (wantsFormatted(context))
    return showFormatted(context, `[${volumes.map((volume) => encodeJson(CSIVolListStub, volume)).join(",")}]`);
  context.io.out("Container Storage Interface\n");
  if (volumes.length === 0) context.io.err("No CSI volumes\n");
  else context.io.out(`${csiVolumeTable(volumes)}\n`);
  return 0;
}

export async function showCsiVolume(context: Context, { id, namespace }: CSIVolListStub): Promise<number> {
  const volume = await context.api.read("csi.read", CSIVolume, { params: { id }, query: { namespace } });
  if (!volume.ok) return fail(context, "Error querying volume: ", volume.failure);
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(CSIVolume, volume.value));
  context.io.out(
    `${[basics(volume.value), ...(context.flags.bool("short") ? [] : details(context, volume.value))].join("\n\n")}\n`,
  );
  return 0;
}

function basics(volume: CSIVolume): string {
  const { mountOptions: mount, operation } = volume;
  return keyValues([
    ["ID", volume.id],
    ["Name", volume.name],
    ["Namespace", volume.namespace],
    ["External ID", volume.externalId],
    ["Plugin ID", volume.pluginId],
    ["Provider", volume.provider],
    ["Version", volume.providerVersion],
    ["Capacity", sizeText(volume.capacity)],
    ["Schedulable", operation === "" ? volume.schedulable : `false (its controller still has to ${operation} it)`],
    ["Controllers Healthy", volume.controllersHealthy],
    ["Controllers Expected", volume.controllersExpected],
    ["Nodes Healthy", volume.nodesHealthy],
    ["Nodes Expected", volume.nodesExpected],
    ["Access Mode", volume.accessMode],
    ["Attachment Mode", volume.attachmentMode],
    [
      "Mount Options",
      [mount?.fsType && `fs_type: ${mount.fsType}`, mount?.mountFlags?.length && "flags: [REDACTED]"]
        .filter(Boolean)
        .join(" "),
    ],
  ]);
}

function details(
  { flags, nowMs }: Context,
  { topologies, requestedCapabilities, claims, allocations }: CSIVolume,
): string[] {
  const table = (title: string, head: readonly string[], rows: readonly (readonly string[])[] = []): string[] =>
    rows.length === 0 ? [] : [`${title}\n${columns([head, ...rows])}`];
  const segments = topologies?.map((each, at) => [
    String(at),
    Object.entries(each.segments ?? {})
      .map((pair) => pair.join("="))
      .join(", "),
  ]);
  const holders = claims?.map(({ allocId, jobId, nodeId, readOnly }) => [
    shortId(allocId),
    jobId,
    shortId(nodeId),
    readOnly ? "read" : "write",
  ]);
  return [
    ...table("Topologies", ["Topology", "Segments"], segments),
    ...table(
      "Capabilities",
      ["Access Mode", "Attachment Mode"],
      requestedCapabilities?.map((each) => [each.accessMode, each.attachmentMode]),
    ),
    ...table(
      "Claims (each is freed when its allocation has stopped)",
      ["Alloc ID", "Job ID", "Node ID", "Access"],
      holders,
    ),
    ...(claims ?? [])
      .filter(({ problem }) => problem !== "")
      .map(({ allocId, problem }) => `The claim of allocation ${shortId(allocId)} has a problem: ${problem}`),
    `Allocations\n${allocations?.length ? allocationTable(allocations, flags.bool("verbose"), nowMs()) : "No allocations placed"}`,
  ];
}
