import { crc32c, err, ok, ownMember, type Result, shortId, utf8Encode } from "#core/base";
import { type HostVolume, hostVolumeRequests, isSystemJob, type Node } from "#core/model";
import { rowKey, type Store, volumeSizeMib, volumeUsers } from "#core/store";
import { putEvaluations } from "./apply-evaluations.ts";
import { refuseVolume } from "./apply-quotas.ts";
import type { Applying, Outcome } from "./outcome.ts";
import type { VolumeKey, VolumePut } from "./volume-commands.ts";

/** The maximum number of volumes on a node. The node's registration lists them all, and must fit into a log entry. */
export const NODE_VOLUMES_MAX = 500;
const USERS_NAMED_MAX = 20;

export const volumeRules = {
  volumeReserve: reserve,
  volumeGrow: grow,
  volumeConfirm: confirm,
  volumeRetire: retire,
  volumeRemove: remove,
  volumeClaimDelete: deleteClaim,
};

/** Whether a node has a dynamic volume of this name in any namespace, or one in its configuration. */
export function hasVolumeNamed({ volumes }: Store, node: Node, name: string): boolean {
  return volumes.named(node.id, name) !== undefined || ownMember(node.hostVolumes ?? {}, name)?.id === "";
}

export function unknownVolume(id: string): Result<never> {
  return err("invalid", `no such volume: ${id}`, { hint: "`drover volume status -namespace '*'` lists all volumes" });
}

function reserve(applying: Applying, { volume }: VolumePut): Result<Outcome> {
  const { store, index, timeMs } = applying;
  const { namespace, nodeId, name } = volume;
  const node = store.nodes.get(nodeId);
  if (!node) return err("invalid", `node ${JSON.stringify(nodeId)} does not exist`);
  if (namespace !== "default" && !store.namespaces.get(namespace))
    return err("invalid", `namespace ${JSON.stringify(namespace)} does not exist`);
  if (hasVolumeNamed(store, node, name))
    return err("invalid", "HostVolume.Create error: volume name already exists on this node", {
      hint: "choose another name or node; to change the existing volume, give its id",
    });
  if (store.volumes.ofNode(nodeId).length >= NODE_VOLUMES_MAX)
    return err("invalid", `node ${shortId(nodeId)} already has ${NODE_VOLUMES_MAX} volumes`, {
      hint: "delete one of them, or choose another node",
    });
  const refusal = refuseVolume(store, volume, volumeSizeMib(volume));
  if (refusal) return refusal;
  put(applying, { ...volume, operation: "create", state: "pending", createIndex: index, createTimeMs: timeMs });
  return ok({});
}

/**
 * Charges the new size of a volume to its quota before the node is asked to enlarge the volume. That keeps concurrent
 * requests from exceeding the quota together.
 */
function grow(applying: Applying, { volume }: VolumePut): Result<Outcome> {
  const known = applying.store.volumes.get(volume.namespace, volume.id);
  if (!known) return unknownVolume(volume.id);
  const refusal = refuseVolume(applying.store, volume, volumeSizeMib(volume) - volumeSizeMib(known));
  if (refusal) return refusal;
  put(applying, { ...known, requestedCapacityMaxBytes: volumeSizeMib(volume) * 2 ** 20 });
  return ok({});
}

function confirm(applying: Applying, { volume, evaluations }: VolumePut): Result<Outcome> {
  const known = applying.store.volumes.get(volume.namespace, volume.id);
  if (!known) return unknownVolume(volume.id);
  const { name, nodeId, state, createIndex, createTimeMs } = known;
  put(applying, { ...volume, name, nodeId, state, createIndex, createTimeMs, operation: "" });
  putEvaluations(applying, evaluations);
  return ok({});
}

/** Begins a deletion. From now on, the scheduler places no allocation on the volume. */
function retire(applying: Applying, { namespace, id }: VolumeKey): Result<Outcome> {
  const { store } = applying;
  const volume = store.volumes.get(namespace, id);
  if (!volume) return unknownVolume(id);
  const users = volumeUsers(store, volume)
    .slice(0, USERS_NAMED_MAX)
    .map((slot) => store.allocations.idAt(slot));
  if (users.length > 0)
    return err("invalid", `volume ${id} in use by allocations: [${users.join(" ")}]`, {
      hint: `stop their jobs first; \`drover volume status ${shortId(id)}\` shows the allocations`,
    });
  put(applying, { ...volume, operation: "delete" });
  return ok({});
}

function remove({ store: { volumes } }: Applying, { namespace, id }: VolumeKey): Result<Outcome> {
  const volume = volumes.get(namespace, id);
  if (volume) volumes.delete(volume);
  return ok({});
}

function deleteClaim({ store: { volumes } }: Applying, { namespace, id }: VolumeKey): Result<Outcome> {
  const claim = volumes.claims.get(rowKey(namespace, id));
  if (!claim)
    return err("invalid", "task group volume claim does not exist", {
      hint: "`drover volume claim list -namespace '*'` lists all claims",
    });
  volumes.deleteClaim(claim);
  return ok({});
}

function put({ store, index, timeMs }: Applying, volume: HostVolume): void {
  store.volumes.put({ ...volume, state: stateOfVolume(store, volume), modifyIndex: index, modifyTimeMs: timeMs });
}

export function stateOfVolume(
  { nodes }: Store,
  { id, name, nodeId, operation, state }: HostVolume,
): HostVolume["state"] {
  if (operation === "create") return "pending";
  const node = nodes.get(nodeId);
  if (operation === "delete" || node?.status !== "ready") return "unavailable";
  if (ownMember(node.hostVolumes ?? {}, name)?.id === id) return "ready";
  return state === "pending" ? "pending" : "unavailable";
}

/** Updates the states of a node's volumes after the node has changed. */
export function settleVolumesOf(applying: Applying, nodeId: string): void {
  for (const volume of applying.store.volumes.ofNode(nodeId))
    if (stateOfVolume(applying.store, volume) !== volume.state) put(applying, volume);
}

/**
 * Removes a node. Its volumes are kept, because the machine may return with their data, unless the node's configuration
 * asks for their removal.
 */
export function removeNode(applying: Applying, nodeId: string): void {
  const { store } = applying;
  if (store.nodes.get(nodeId)?.gcVolumesOnNodeGc)
    for (const volume of store.volumes.ofNode(nodeId)) store.volumes.delete(volume);
  store.deleteNode(nodeId);
  settleVolumesOf(applying, nodeId);
}

/**
 * Claims the sticky volumes of a new allocation. System jobs need no claims, because their allocations never move to
 * another node.
 */
export function claimVolumes({ store, index }: Applying, slot: number): void {
  const { allocations, nodes, volumes } = store;
  const { job, group, hasVolumes } = allocations.versionAt(slot);
  if (!hasVolumes || isSystemJob(job)) return;
  const [allocId, nodeId] = [allocations.idAt(slot), nodes.idAt(allocations.columns.node.get(slot))];
  const node = nodes.get(nodeId);
  const nameIndex = allocations.columns.nameIndex.get(slot);
  for (const [at, { sticky, source: volumeName }] of hostVolumeRequests(group).entries()) {
    // The volume may have been deleted since the plan was checked. A claim on it would keep the instance from running anywhere.
    if (!sticky || !node || !hasVolumeNamed(store, node, volumeName)) continue;
    const owner = { namespace: job.namespace, jobId: job.id, taskGroupName: group.name, volumeName, nameIndex };
    const volumeId = volumes.named(nodeId, volumeName)?.id ?? "";
    const claim = volumes.claimOf(owner) ?? {
      ...owner,
      id: claimId(allocId, at),
      nodeId,
      volumeId,
      createIndex: index,
    };
    if (claim.nodeId === nodeId) volumes.putClaim({ ...claim, allocId, modifyIndex: index });
  }
}

/** Derives the id of a claim from the id of its first allocation, so that all servers compute the same id. */
function claimId(allocId: string, position: number): string {
  const head = crc32c(utf8Encode(`${allocId} ${position}`));
  return head.toString(16).padStart(8, "0") + allocId.slice(8);
}
