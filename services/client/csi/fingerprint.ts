import { err, ok, type Result } from "#core/base";
import type { CSIControllerInfo, CSIInfo, CSINodeInfo, CsiRole } from "#core/model";
import {
  Controller,
  ControllerServiceCapability_RPC_Type as ControllerCan,
  Identity,
  Node as NodeService,
  NodeServiceCapability_RPC_Type as NodeCan,
  PluginCapability_Service_Type as PluginCan,
} from "#csi/csi";
import { callPlugin, type Endpoint } from "./connection.ts";

const QUICK = { timeoutMs: 10_000 };
/** The facts become a part of the node's registration, which must fit into a log entry. */
const FACTS_LENGTH_MAX = 8192;

export type PluginFacts = Omit<CSIInfo, "pluginId" | "allocId" | "healthy" | "healthDescription" | "updateTimeMs">;

export async function probe(endpoint: Endpoint): Promise<Result<void>> {
  const answer = await callPlugin(endpoint, Identity.method.probe, {}, QUICK);
  if (!answer.ok) return answer;
  return answer.value.ready === false
    ? err("unavailable", `plugin ${endpoint.pluginId} is not ready yet`)
    : ok(undefined);
}

/** Asks a plugin what it is and what it can do. */
export async function fingerprint(endpoint: Endpoint, roles: readonly CsiRole[]): Promise<Result<PluginFacts>> {
  const info = await callPlugin(endpoint, Identity.method.getPluginInfo, {}, QUICK);
  if (!info.ok) return info;
  const answer = await callPlugin(endpoint, Identity.method.getPluginCapabilities, {}, QUICK);
  if (!answer.ok) return answer;
  const has = (wanted: PluginCan): boolean =>
    answer.value.capabilities.some(({ type }) => type.case === "service" && type.value.type === wanted);
  const controller = roles.includes("controller")
    ? await controllerInfo(endpoint, has(PluginCan.CONTROLLER_SERVICE))
    : ok(null);
  if (!controller.ok) return controller;
  const node = roles.includes("node") ? await nodeInfo(endpoint) : ok(null);
  if (!node.ok) return node;
  const facts = {
    provider: info.value.name,
    providerVersion: info.value.vendorVersion,
    requiresControllerPlugin: has(PluginCan.CONTROLLER_SERVICE),
    requiresTopologies: has(PluginCan.VOLUME_ACCESSIBILITY_CONSTRAINTS),
    controllerInfo: controller.value,
    nodeInfo: node.value,
  };
  return JSON.stringify(facts).length <= FACTS_LENGTH_MAX
    ? ok(facts)
    : err("too_large", `plugin ${endpoint.pluginId} describes itself in more than ${FACTS_LENGTH_MAX} characters`);
}

async function controllerInfo(endpoint: Endpoint, hasService: boolean): Promise<Result<CSIControllerInfo>> {
  const answer = hasService
    ? await callPlugin(endpoint, Controller.method.controllerGetCapabilities, {}, QUICK)
    : undefined;
  if (answer?.ok === false) return answer;
  const can = new Set(answer?.value.capabilities.map(({ type }) => type.value?.type));
  return ok({
    supportsCreateDelete: can.has(ControllerCan.CREATE_DELETE_VOLUME),
    supportsAttachDetach: can.has(ControllerCan.PUBLISH_UNPUBLISH_VOLUME),
    supportsListVolumes: can.has(ControllerCan.LIST_VOLUMES),
    supportsGetCapacity: can.has(ControllerCan.GET_CAPACITY),
    supportsCreateDeleteSnapshot: can.has(ControllerCan.CREATE_DELETE_SNAPSHOT),
    supportsListSnapshots: can.has(ControllerCan.LIST_SNAPSHOTS),
    supportsClone: can.has(ControllerCan.CLONE_VOLUME),
    supportsReadOnlyAttach: can.has(ControllerCan.PUBLISH_READONLY),
    supportsExpand: can.has(ControllerCan.EXPAND_VOLUME),
    supportsListVolumesAttachedNodes: can.has(ControllerCan.LIST_VOLUMES_PUBLISHED_NODES),
    supportsCondition: can.has(ControllerCan.VOLUME_CONDITION),
    supportsGet: can.has(ControllerCan.GET_VOLUME),
  });
}

async function nodeInfo(endpoint: Endpoint): Promise<Result<CSINodeInfo>> {
  const answer = await callPlugin(endpoint, NodeService.method.nodeGetCapabilities, {}, QUICK);
  if (!answer.ok) return answer;
  const info = await callPlugin(endpoint, NodeService.method.nodeGetInfo, {}, QUICK);
  if (!info.ok) return info;
  const can = new Set(answer.value.capabilities.map(({ type }) => type.value?.type));
  const { nodeId, maxVolumesPerNode, accessibleTopology } = info.value;
  return ok({
    id: nodeId,
    // Some plugins report the largest 64-bit number to say that they have no limit.
    maxVolumes: Number.isSafeInteger(Number(maxVolumesPerNode)) ? Number(maxVolumesPerNode) : 0,
    accessibleTopology: accessibleTopology ? { segments: accessibleTopology.segments } : null,
    requiresNodeStageVolume: can.has(NodeCan.STAGE_UNSTAGE_VOLUME),
    supportsStats: can.has(NodeCan.GET_VOLUME_STATS),
    supportsExpand: can.has(NodeCan.EXPAND_VOLUME),
    supportsCondition: can.has(NodeCan.VOLUME_CONDITION),
  });
}
