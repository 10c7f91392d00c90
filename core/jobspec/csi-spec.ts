/** Reads and checks the specification of a CSI volume. */
import { csiAccessModes, CSITopology, CSITopologyRequest, CSIVolume, HostVolumeCapability } from "#core/model";
import { parseBytes } from "#core/values";
import { block, type Draft, extraOne, type Extras, list, one, type Report, texts } from "./block.ts";
import { type Problems, quoted, when } from "./problems.ts";
import { mountOptions } from "./schema-network.ts";

/** An id is one segment of a path in the API. The optional suffix, such as `[0]`, is for `per_alloc` volumes. */
const ID = /^\w[\w.:@-]{0,127}(\[\d{1,9}\])?$/;

const sizeFields: ReadonlyMap<string, string> = new Map([
  ["capacity_min", "requestedCapacityMin"],
  ["capacity_max", "requestedCapacityMax"],
]);

const topology = block(CSITopology, "", { blocks: { segments: texts("segments") } });
const topologies = (field: string) =>
  extraOne(field, block(CSITopologyRequest, "", { blocks: { topology: list(field, topology) } }));

const topologyRequest = block(CSITopologyRequest, "", {
  blocks: { required: topologies("required"), preferred: topologies("preferred") },
  finish(draft, extras) {
    const listed = (field: string): unknown => (extras[field] as Draft | undefined)?.[field] ?? null;
    return { ...draft, required: listed("required"), preferred: listed("preferred") };
  },
});

export const csiVolumeFile = block(CSIVolume, "id name namespace plugin_id external_id snapshot_id clone_id", {
  extras: { type: "text", capacity_min: "text", capacity_max: "text" },
  blocks: {
    capability: list("requestedCapabilities", block(HostVolumeCapability, "access_mode attachment_mode")),
    mount_options: one("mountOptions", mountOptions),
    topology_request: one("requestedTopologies", topologyRequest),
    secrets: texts("secrets"),
    parameters: texts("parameters"),
    context: texts("context"),
  },
  finish: (draft, extras, report) => ({ ...draft, ...sizesOf(sizeFields, extras, report) }),
});

/** Reads arguments such as `capacity_min = "10GiB"`. `fields` maps the name of each argument to its field. */
export function sizesOf(fields: ReadonlyMap<string, string>, extras: Extras, report: Report): Draft {
  const sizes: Draft = {};
  for (const [name, field] of fields) {
    const text = extras[name];
    if (typeof text !== "string") continue;
    sizes[field] = parseBytes(text);
    if (sizes[field] === undefined) report("Invalid size", `${quoted(text)} is not a size such as "10GiB".`, name);
  }
  return sizes;
}

export function csiVolumeFaults(volume: CSIVolume): Problems {
  const { id, requestedCapacityMin: min, requestedCapacityMax: max } = volume;
  const capabilities = volume.requestedCapabilities ?? [];
  return when(
    [id === "", "missing volume id"],
    [id !== "" && !ID.test(id), 'the id must consist of at most 128 letters, digits, "_", ".", ":", "@" and "-"'],
    [volume.pluginId === "", "missing plugin id"],
    [volume.snapshotId !== "" && volume.cloneId !== "", "only one of snapshot_id and clone_id is allowed"],
    [capabilities.length === 0, "must include at least one capability block"],
    [
      capabilities.some(({ accessMode }) => !csiAccessModes.includes(accessMode)),
      `access_mode must be one of ${csiAccessModes.join(", ")}`,
    ],
    [
      capabilities.some(({ attachmentMode }) => !["file-system", "block-device"].includes(attachmentMode)),
      "attachment_mode must be file-system or block-device",
    ],
    [Math.min(min, max) < 0, "a capacity cannot be negative"],
    [max > 0 && max < min, `capacity_max (${max}) must not be less than capacity_min (${min})`],
  );
}
