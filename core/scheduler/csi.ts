/** Decides whether a node can mount a CSI volume. */
import { ownMember, shortId } from "#core/base";
import {
  areRivalClaims,
  type CsiClaim,
  type CSIInfo,
  type CSITopology,
  type Node,
  type StoredCsiVolume,
  type VolumeRequest,
  type VolumeUse,
} from "#core/model";
import { rowKey, type Store, type Usage, type UsageChanges } from "#core/store";

/** The reason why a node cannot mount a CSI volume, even if nobody else uses it. */
export type CsiFault =
  | { readonly kind: "missing" }
  | { readonly kind: "unfinished" | "mode" | "no-plugin" | "unhealthy" | "topology"; readonly volume: StoredCsiVolume };

export function csiFaultOn(
  node: Node,
  volume: StoredCsiVolume | undefined,
  request: VolumeRequest,
): CsiFault | undefined {
  if (!volume) return { kind: "missing" };
  if (volume.operation !== "") return { kind: "unfinished", volume };
  const isOffered = volume.requestedCapabilities?.some(
    ({ accessMode, attachmentMode }) => accessMode === request.accessMode && attachmentMode === request.attachmentMode,
  );
  if (!isOffered) return { kind: "mode", volume };
  const plugin = ownMember(node.csiNodePlugins ?? {}, volume.pluginId);
  if (!plugin?.healthy) return { kind: plugin ? "unhealthy" : "no-plugin", volume };
  const own = plugin.nodeInfo?.accessibleTopology?.segments ?? {};
  const containsNode = ({ segments }: CSITopology): boolean =>
    Object.entries(segments ?? {}).every(([key, value]) => ownMember(own, key) === value);
  return !volume.topologies?.length || volume.topologies.some(containsNode) ? undefined : { kind: "topology", volume };
}

export function csiFaultText(id: string, fault: CsiFault): string {
  switch (fault.kind) {
    case "missing":
      return `missing CSI Volume ${id}`;
    case "unfinished":
      return `CSI volume ${id} is being ${fault.volume.operation}d`;
    case "mode":
      return `CSI volume ${id} has no capability with the requested access_mode and attachment_mode`;
    case "no-plugin":
      return `CSI plugin ${fault.volume.pluginId} does not run on the node`;
    case "unhealthy":
      return `CSI plugin ${fault.volume.pluginId} is unhealthy on the node`;
    case "topology":
      return `the node is outside the topology of CSI volume ${id}`;
  }
}

/** Says why other allocations keep a node from mounting the CSI volumes of `usage`, if they do. */
export function csiShortage(store: Store, changes: UsageChanges, node: number, usage: Usage): string | undefined {
  if (!usage.volumes?.some(({ csi }) => csi)) return undefined;
  const busy = changes.busyVolume(node, usage);
  if (busy?.csi) {
    const claim = csiHolder(store, busy);
    const holder = claim ? `allocation ${shortId(claim.allocId)} of job ${claim.jobId}` : "another allocation";
    return `CSI volume ${busy.name} (claimed until ${holder} stops)`;
  }
  const pluginId = fullCsiPlugin(store, changes, node, usage);
  return pluginId === undefined ? undefined : `volumes of CSI plugin ${pluginId}`;
}

/** Finds the claim of a live allocation that conflicts with a use. An allocation has no claim until its node asks for one. */
export function csiHolder({ csi: tables, allocations }: Store, { name, access, csi }: VolumeUse): CsiClaim | undefined {
  const wanted = { accessMode: csi?.accessMode ?? "", readOnly: access === "read" };
  for (const claim of tables.claims.values(rowKey(csi?.namespace ?? "", name, ""))) {
    const slot = allocations.slotOf(claim.allocId);
    if (slot !== undefined && allocations.isLiveAt(slot) && areRivalClaims(wanted, claim)) return claim;
  }
  return undefined;
}

/** Returns the id of a plugin that would have more volumes on the node than it allows. */
export function fullCsiPlugin(
  store: Store,
  changes: UsageChanges,
  node: number,
  { volumes = [] }: Usage,
): string | undefined {
  const plugins = store.nodes.at(node)?.csiNodePlugins ?? {};
  const used = changes.csiVolumesOn(node);
  // Most nodes are far from every limit, which saves looking up the plugin of each volume.
  const isNear = ({ nodeInfo }: CSIInfo): boolean => (nodeInfo?.maxVolumes || Infinity) < used.size + volumes.length;
  if (!Object.values(plugins).some(isNear)) return undefined;
  const wanted = volumes.flatMap(({ name, csi }) => (csi ? [rowKey(csi.namespace, name)] : []));
  const pluginOf = (key: string): string => store.csi.volumes.get(key)?.pluginId ?? "";
  return wanted.map(pluginOf).find((pluginId) => {
    const limit = ownMember(plugins, pluginId)?.nodeInfo?.maxVolumes ?? 0;
    if (limit <= 0) return false;
    return [...new Set([...used.keys(), ...wanted])].filter((key) => pluginOf(key) === pluginId).length > limit;
  });
}
