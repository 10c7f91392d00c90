import { err, isUuid, ok, pick, type Result } from "#core/base";
import { volumeSpecFaults } from "#core/jobspec";
import { HostVolume, hostVolumeRequests, volumeUse } from "#core/model";
import { allowsAccess, allowsPool } from "#core/scheduler";
import { empty } from "#core/schema";
import { type Store, volumeUsers } from "#core/store";

/** A created volume is made by a plugin. A registered one is a path that already exists on its node. */
export type Origin = "create" | "register";

const DEFAULT_CAPABILITIES = [{ accessMode: "single-node-writer", attachmentMode: "file-system" }];

/** Checks a submitted volume, and fills in the defaults. If it has an id, it is merged with the stored volume. */
export function admitVolume(store: Store, sent: HostVolume, origin: Origin): Result<HostVolume> {
  const { namespace, id } = sent;
  const known = isUuid(id) ? store.volumes.get(namespace, id) : undefined;
  if (id !== "" && !known)
    return err("invalid", `cannot update volume ${JSON.stringify(id)}: volume does not exist`, {
      hint: "leave out the id to make a new volume",
    });
  const volume = completed(sent, known, origin);
  if (origin === "register" && volume.nodeId === "")
    return err("invalid", "cannot register volume: node ID is required");
  if (origin === "register" && volume.hostPath === "")
    return err("invalid", "cannot register volume: host path is required");
  const faults = volumeSpecFaults(volume);
  if (faults.length > 0) return err("invalid", `volume validation failed: ${faults.join("; ")}`);
  const fault = placeFault(store, volume) ?? (known && changeFault(store, known, volume));
  if (fault === undefined) return ok(volume);
  return err("invalid", `validating volume ${JSON.stringify(volume.name)} against state failed: ${fault}`);
}

/**
 * Merges the sent fields with the stored volume or the defaults. Only a registration may choose the path, because a
 * free choice of path gives jobs access to any file on the node.
 */
function completed(sent: HostVolume, known: HostVolume | undefined, origin: Origin): HostVolume {
  const before = known ?? empty(HostVolume, { state: "pending", requestedCapabilities: DEFAULT_CAPABILITIES });
  return {
    ...before,
    ...pick(sent, "namespace", "constraints", "parameters", "requestedCapacityMinBytes", "requestedCapacityMaxBytes"),
    ...(origin === "register" && pick(sent, "hostPath", "capacityBytes")),
    ...((sent.requestedCapabilities ?? []).length > 0 && pick(sent, "requestedCapabilities")),
    name: sent.name || before.name,
    nodeId: sent.nodeId.toLowerCase() || before.nodeId,
    nodePool: (sent.nodePool === "all" ? "" : sent.nodePool) || before.nodePool,
    pluginId: origin === "register" ? "" : sent.pluginId || before.pluginId || "mkdir",
  };
}

function placeFault(
  { nodes, nodePools, namespaces }: Store,
  { namespace, nodeId, nodePool }: HostVolume,
): string | undefined {
  if (nodePool !== "" && !nodePools.get(nodePool)) return `node pool ${JSON.stringify(nodePool)} does not exist`;
  if (nodeId === "") return undefined;
  const node = nodes.get(nodeId);
  if (!node) return `node ${JSON.stringify(nodeId)} does not exist`;
  if (!allowsPool(namespaces.get(namespace), node.nodePool))
    return `namespace ${JSON.stringify(namespace)} does not allow the node pool of node ${JSON.stringify(nodeId)}`;
  if (nodePool === "" || node.nodePool === nodePool) return undefined;
  return `node ${JSON.stringify(nodeId)} is not in node pool ${JSON.stringify(nodePool)}`;
}

function changeFault(store: Store, known: HostVolume, next: HostVolume): string | undefined {
  if (known.operation !== "") return `its node still has to ${known.operation} it; try again later`;
  if (next.name !== known.name) return "the name of a volume cannot change";
  if (next.nodeId !== known.nodeId) return "a volume cannot move to another node";
  if (next.pluginId !== known.pluginId)
    return known.pluginId === ""
      ? "the volume was registered; change it with `volume register`"
      : `the volume belongs to plugin ${known.pluginId}; change it with \`volume create\` and the same plugin`;
  const users = volumeUsers(store, known);
  if (users.length > 0 && next.hostPath !== known.hostPath) return "the path cannot change while the volume is in use";
  const affected = users.find((slot) => losesAccess(store, slot, next));
  return affected === undefined
    ? undefined
    : `allocation ${store.allocations.idAt(affected)} needs a capability that would be removed`;
}

function losesAccess({ allocations }: Store, slot: number, volume: HostVolume): boolean {
  const nameIndex = allocations.columns.nameIndex.get(slot);
  return hostVolumeRequests(allocations.versionAt(slot).group).some(
    (request) => volumeUse(request, nameIndex).name === volume.name && !allowsAccess(volume, request),
  );
}
