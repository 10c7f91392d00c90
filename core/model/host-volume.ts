/** Declares dynamic host volumes, which users create through the API, and the claims of jobs on sticky volumes. */
import {
  bool,
  type DraftFields,
  type InferFields,
  instantMs,
  int,
  list,
  map,
  openWord,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";
import { AllocListStub } from "./allocation.ts";
import { Constraint } from "./constraint.ts";

const capabilityFields = { attachmentMode: text(1), accessMode: text(2) };
export interface HostVolumeCapability extends InferFields<typeof capabilityFields> {}
export const HostVolumeCapability: Struct<HostVolumeCapability, DraftFields<typeof capabilityFields>> = struct(
  "HostVolumeCapability",
  capabilityFields,
);

const stubFields = {
  namespace: text(1),
  id: text(2),
  name: text(3),
  /** This is empty for a volume that was registered instead of being created by a plugin. */
  pluginId: text(4),
  nodePool: text(5),
  nodeId: text(6),
  capacityBytes: int(7),
  state: openWord<"pending" | "ready" | "unavailable">(8),
  createIndex: int(9),
  createTimeMs: instantMs(10),
  modifyIndex: int(11),
  modifyTimeMs: instantMs(12),
};
export interface HostVolumeStub extends InferFields<typeof stubFields> {}
export const HostVolumeStub: Struct<HostVolumeStub, DraftFields<typeof stubFields>> = struct(
  "HostVolumeStub",
  stubFields,
);

const volumeFields = {
  ...stubFields,
  constraints: list(
    13,
    ref.of(() => Constraint),
    { omitEmpty: true },
  ),
  requestedCapacityMinBytes: int(14),
  requestedCapacityMaxBytes: int(15),
  requestedCapabilities: list(
    16,
    ref.of(() => HostVolumeCapability),
  ),
  parameters: map(17, text, { omitEmpty: true }),
  hostPath: text(18),
  /** The allocations that use the volume. Only API responses fill in this field. */
  allocations: list(
    19,
    ref.of(() => AllocListStub),
    { omitEmpty: true },
  ),
  /** The operation that the node has not confirmed yet, if any. */
  operation: word(20, ["", "create", "delete"], { omitEmpty: true }),
};
export interface HostVolume extends InferFields<typeof volumeFields> {}
export const HostVolume: Struct<HostVolume, DraftFields<typeof volumeFields>> = struct("HostVolume", volumeFields);

const requestFields = { volume: ref(1, () => HostVolume, { nullable: true }), policyOverride: bool(2) };
export interface HostVolumeRequest extends InferFields<typeof requestFields> {}
export const HostVolumeRequest: Struct<HostVolumeRequest, DraftFields<typeof requestFields>> = struct(
  "HostVolumeRequest",
  requestFields,
);

const responseFields = { volume: ref(1, () => HostVolume), warnings: text(2), index: int(3) };
export interface HostVolumeResponse extends InferFields<typeof responseFields> {}
export const HostVolumeResponse: Struct<HostVolumeResponse, DraftFields<typeof responseFields>> = struct(
  "HostVolumeResponse",
  responseFields,
);

const claimFields = {
  id: text(1),
  namespace: text(2),
  jobId: text(3),
  taskGroupName: text(4),
  /** The latest allocation of the instance. */
  allocId: text(5),
  /** This is empty for a volume from the configuration of a node, which has no id. */
  volumeId: text(6),
  volumeName: text(7),
  createIndex: int(8),
  modifyIndex: int(9),
  nodeId: text(10),
  /** The number of the instance: the `index` in the allocation name `job.group[index]`. */
  nameIndex: int(11),
};
/** Ties one instance of a group to the sticky volume that it used first. */
export interface HostVolumeClaim extends InferFields<typeof claimFields> {}
export const HostVolumeClaim: Struct<HostVolumeClaim, DraftFields<typeof claimFields>> = struct(
  "TaskGroupHostVolumeClaim",
  claimFields,
);

export const VOLUME_PLUGIN_PREFIX = "plugins.host_volume.";

/** Returns the name of the node attribute that shows that a host volume plugin is installed. */
export function volumePluginAttribute(pluginId: string): string {
  return `${VOLUME_PLUGIN_PREFIX}${pluginId}.version`;
}
