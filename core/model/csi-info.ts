/** Declares what a node reports about the CSI plugins that run on it. */
import {
  bool,
  type DraftFields,
  type InferFields,
  int,
  map,
  ref,
  type Struct,
  struct,
  text,
  timeMs,
} from "#core/schema";

const csiTopologyFields = { segments: map(1, text) };
/** A part of the infrastructure, such as a zone or a rack. */
export interface CSITopology extends InferFields<typeof csiTopologyFields> {}
export const CSITopology: Struct<CSITopology, DraftFields<typeof csiTopologyFields>> = struct(
  "CSITopology",
  csiTopologyFields,
);

const csiNodeInfoFields = {
  /** The name by which the storage provider knows the node. */
  id: text(1),
  /** The value 0 means that there is no limit. */
  maxVolumes: int(2),
  accessibleTopology: ref(3, () => CSITopology, { nullable: true }),
  requiresNodeStageVolume: bool(4),
  supportsStats: bool(5),
  supportsExpand: bool(6),
  supportsCondition: bool(7),
};
export interface CSINodeInfo extends InferFields<typeof csiNodeInfoFields> {}
const CSINodeInfo: Struct<CSINodeInfo, DraftFields<typeof csiNodeInfoFields>> = struct(
  "CSINodeInfo",
  csiNodeInfoFields,
);

const csiControllerInfoFields = {
  supportsCreateDelete: bool(1),
  supportsAttachDetach: bool(2),
  supportsListVolumes: bool(3),
  supportsGetCapacity: bool(4),
  supportsCreateDeleteSnapshot: bool(5),
  supportsListSnapshots: bool(6),
  supportsClone: bool(7),
  supportsReadOnlyAttach: bool(8),
  supportsExpand: bool(9),
  supportsListVolumesAttachedNodes: bool(10),
  supportsCondition: bool(11),
  supportsGet: bool(12),
};
export interface CSIControllerInfo extends InferFields<typeof csiControllerInfoFields> {}
const CSIControllerInfo: Struct<CSIControllerInfo, DraftFields<typeof csiControllerInfoFields>> = struct(
  "CSIControllerInfo",
  csiControllerInfoFields,
);

const csiInfoFields = {
  pluginId: text(1),
  allocId: text(2),
  healthy: bool(3),
  healthDescription: text(4),
  updateTimeMs: timeMs(5),
  provider: text(6),
  providerVersion: text(7),
  requiresControllerPlugin: bool(8),
  requiresTopologies: bool(9),
  controllerInfo: ref(10, () => CSIControllerInfo, { nullable: true, omitEmpty: true }),
  nodeInfo: ref(11, () => CSINodeInfo, { nullable: true, omitEmpty: true }),
};
/** One instance of a plugin. */
export interface CSIInfo extends InferFields<typeof csiInfoFields> {}
export const CSIInfo: Struct<CSIInfo, DraftFields<typeof csiInfoFields>> = struct("CSIInfo", csiInfoFields);

/** The two services of a plugin. A task of the type `monolith` offers both. */
export type CsiRole = "controller" | "node";

export function csiRolesOf(type: string): CsiRole[] {
  return (["controller", "node"] as const).filter((role) => type === role || type === "monolith");
}
