/** Declares the volumes, claims, plugins and snapshots of the Container Storage Interface (CSI). */
import {
  any,
  bool,
  type DraftFields,
  type InferFields,
  instantMs,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
  timeMs,
  word,
} from "#core/schema";
import { AllocListStub } from "./allocation.ts";
import { CSIInfo, CSITopology } from "./csi-info.ts";
import { HostVolumeCapability } from "./host-volume.ts";
import { EncryptedItems } from "./variable.ts";
import { CSIMountOptions } from "./volume.ts";

const csiTopologyRequestFields = {
  required: list(
    1,
    ref.of(() => CSITopology),
  ),
  preferred: list(
    2,
    ref.of(() => CSITopology),
  ),
};
export interface CSITopologyRequest extends InferFields<typeof csiTopologyRequestFields> {}
export const CSITopologyRequest: Struct<CSITopologyRequest, DraftFields<typeof csiTopologyRequestFields>> = struct(
  "CSITopologyRequest",
  csiTopologyRequestFields,
);

const csiClaimFields = {
  namespace: text(1),
  volumeId: text(2),
  allocId: text(3),
  jobId: text(4),
  nodeId: text(5),
  /** The name by which the storage provider knows the node. It is kept here, because the node may be removed. */
  externalNodeId: text(6),
  accessMode: text(7),
  attachmentMode: text(8),
  readOnly: bool(9),
  /** Whether a controller may have attached the volume to the node, and therefore has to detach it. */
  needsDetach: bool(10),
  /** The capacity to which the node has grown the volume. */
  capacityBytes: int(11),
  /** Says why the claim cannot be freed or the volume cannot grow on the node, and what to do about it. */
  problem: text(12),
};
/** The right of an allocation to mount a volume. It lasts until the volume is unmounted and detached. */
export interface CsiClaim extends InferFields<typeof csiClaimFields> {}
export const CsiClaim: Struct<CsiClaim, DraftFields<typeof csiClaimFields>> = struct("CsiClaim", csiClaimFields);

const changeFields = {
  createIndex: int(40),
  modifyIndex: int(41),
  createTimeMs: instantMs(42),
  modifyTimeMs: instantMs(43),
};

const healthFields = {
  controllerRequired: bool(30),
  controllersHealthy: int(31),
  controllersExpected: int(32),
  nodesHealthy: int(33),
  nodesExpected: int(34),
};

const nameFields = {
  id: text(1),
  name: text(2),
  /** The id that the storage provider has given the volume. */
  externalId: text(3),
  namespace: text(4),
  pluginId: text(5),
  /** The parts of the infrastructure from which the volume can be reached. Without any, it can be reached everywhere. */
  topologies: list(
    6,
    ref.of(() => CSITopology),
  ),
};

const settingFields = {
  requestedTopologies: ref(7, () => CSITopologyRequest, { nullable: true }),
  mountOptions: ref(8, () => CSIMountOptions, { nullable: true }),
  parameters: map(9, text),
  context: map(10, text),
  capacity: int(11),
  requestedCapacityMin: int(12),
  requestedCapacityMax: int(13),
  requestedCapabilities: list(
    14,
    ref.of(() => HostVolumeCapability),
  ),
  cloneId: text(15),
  snapshotId: text(16),
  /** The operation that the controller has not confirmed yet, if any. */
  operation: word(17, ["", "create", "delete"], { omitEmpty: true }),
};

const stateFields = {
  accessMode: text(20),
  attachmentMode: text(21),
  schedulable: bool(22),
  provider: text(23),
  resourceExhaustedMs: timeMs(24),
  ...healthFields,
};

const storedCsiVolumeFields = {
  ...nameFields,
  ...settingFields,
  /** The secrets and the mount flags, which may contain passwords too. It is null if the volume has neither. */
  encrypted: ref(18, () => EncryptedItems, { nullable: true }),
  /** Whether the volume was expanded, and its plugin has asked that nodes grow the file system. */
  growsOnNodes: bool(19),
  ...changeFields,
};
export interface StoredCsiVolume extends InferFields<typeof storedCsiVolumeFields> {}
export const StoredCsiVolume: Struct<StoredCsiVolume, DraftFields<typeof storedCsiVolumeFields>> = struct(
  "StoredCsiVolume",
  storedCsiVolumeFields,
);

const csiVolListStubFields = {
  ...nameFields,
  ...stateFields,
  currentReaders: int(25),
  currentWriters: int(26),
  ...changeFields,
};
export interface CSIVolListStub extends InferFields<typeof csiVolListStubFields> {}
export const CSIVolListStub: Struct<CSIVolListStub, DraftFields<typeof csiVolListStubFields>> = struct(
  "CSIVolListStub",
  csiVolListStubFields,
);

const csiVolumeFields = {
  ...nameFields,
  ...settingFields,
  ...stateFields,
  /** Only requests contain secrets. */
  secrets: map(50, text),
  providerVersion: text(51),
  /** The keys are the ids of allocations, and the values are null. */
  readAllocs: map(52, any),
  writeAllocs: map(53, any),
  allocations: list(
    54,
    ref.of(() => AllocListStub),
  ),
  claims: list(
    55,
    ref.of(() => CsiClaim),
    { omitEmpty: true },
  ),
  ...changeFields,
};
export interface CSIVolume extends InferFields<typeof csiVolumeFields> {}
export const CSIVolume: Struct<CSIVolume, DraftFields<typeof csiVolumeFields>> = struct("CSIVolume", csiVolumeFields);

const csiVolumesFields = {
  volumes: list(
    1,
    ref.of(() => CSIVolume),
  ),
  warnings: text(2),
};
/** The body of a request that registers or creates volumes, and of its answer. */
export interface CSIVolumes extends InferFields<typeof csiVolumesFields> {}
export const CSIVolumes: Struct<CSIVolumes, DraftFields<typeof csiVolumesFields>> = struct(
  "CSIVolumes",
  csiVolumesFields,
);

const csiPluginListStubFields = { id: text(1), provider: text(2), ...healthFields, ...changeFields };
export interface CSIPluginListStub extends InferFields<typeof csiPluginListStubFields> {}
export const CSIPluginListStub: Struct<CSIPluginListStub, DraftFields<typeof csiPluginListStubFields>> = struct(
  "CSIPluginListStub",
  csiPluginListStubFields,
);

const csiPluginFields = {
  ...csiPluginListStubFields,
  version: text(3),
  /** The instances, by the ids of their nodes. */
  controllers: map(
    4,
    ref.of(() => CSIInfo),
  ),
  nodes: map(
    5,
    ref.of(() => CSIInfo),
  ),
  allocations: list(
    6,
    ref.of(() => AllocListStub),
  ),
};
export interface CSIPlugin extends InferFields<typeof csiPluginFields> {}
export const CSIPlugin: Struct<CSIPlugin, DraftFields<typeof csiPluginFields>> = struct("CSIPlugin", csiPluginFields);

const csiSnapshotFields = {
  id: text(1),
  externalSourceVolumeId: text(2),
  sizeBytes: int(3),
  /** The time in seconds since 1970. */
  createTime: int(4),
  isReady: bool(5),
  sourceVolumeId: text(6),
  pluginId: text(7),
  name: text(8),
  secrets: map(9, text),
  parameters: map(10, text),
};
/** A snapshot of a volume. Only the storage provider keeps it. */
export interface CSISnapshot extends InferFields<typeof csiSnapshotFields> {}
export const CSISnapshot: Struct<CSISnapshot, DraftFields<typeof csiSnapshotFields>> = struct(
  "CSISnapshot",
  csiSnapshotFields,
);

const csiSnapshotsFields = {
  snapshots: list(
    1,
    ref.of(() => CSISnapshot),
  ),
  nextToken: text(2),
  index: int(3),
  knownLeader: bool(4),
  lastContact: int(5),
};
export interface CSISnapshots extends InferFields<typeof csiSnapshotsFields> {}
export const CSISnapshots: Struct<CSISnapshots, DraftFields<typeof csiSnapshotsFields>> = struct(
  "CSISnapshots",
  csiSnapshotsFields,
);

const csiVolumeExternalStubFields = {
  externalId: text(1),
  capacityBytes: int(2),
  volumeContext: map(3, text),
  cloneId: text(4),
  snapshotId: text(5),
  publishedExternalNodeIds: list(6, text),
  isAbnormal: bool(7),
  status: text(8),
};
/** A volume as its storage provider lists it. */
export interface CSIVolumeExternalStub extends InferFields<typeof csiVolumeExternalStubFields> {}
export const CSIVolumeExternalStub: Struct<
  CSIVolumeExternalStub,
  DraftFields<typeof csiVolumeExternalStubFields>
> = struct("CSIVolumeExternalStub", csiVolumeExternalStubFields);

const csiExternalVolumesFields = {
  volumes: list(
    1,
    ref.of(() => CSIVolumeExternalStub),
  ),
  nextToken: text(2),
};
export interface CSIExternalVolumes extends InferFields<typeof csiExternalVolumesFields> {}
export const CSIExternalVolumes: Struct<CSIExternalVolumes, DraftFields<typeof csiExternalVolumesFields>> = struct(
  "CSIExternalVolumes",
  csiExternalVolumesFields,
);

const csiClaimRequestFields = { allocId: text(1), name: text(2) };
/** Asks for the volume of the `volume` block with this name. */
export interface CsiClaimRequest extends InferFields<typeof csiClaimRequestFields> {}
export const CsiClaimRequest: Struct<CsiClaimRequest, DraftFields<typeof csiClaimRequestFields>> = struct(
  "CsiClaimRequest",
  csiClaimRequestFields,
);

const csiGrantFields = {
  /** Says what the allocation has to wait for. If it is empty, the other fields are set. */
  waitingFor: text(1),
  /** The volume with its secrets, and with the mount options of the job. */
  volume: ref(2, () => CSIVolume, { nullable: true }),
  claim: ref(3, () => CsiClaim, { nullable: true }),
  publishContext: map(4, text),
  growsOnNodes: bool(5),
};
/** The answer to a `CsiClaimRequest`, with everything that a node needs to mount the volume. */
export interface CsiGrant extends InferFields<typeof csiGrantFields> {}
export const CsiGrant: Struct<CsiGrant, DraftFields<typeof csiGrantFields>> = struct("CsiGrant", csiGrantFields);
