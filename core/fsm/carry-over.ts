/** A restore takes the state back, but not the world outside. What the replaced state knows about that world stays true. */
import { type CsiClaim, type HostVolume, isSilent, type MeshAuthority, type StoredCsiVolume } from "#core/model";
import { csiClaimKey, type Store } from "#core/store";
import { ensurePools } from "./apply-pools.ts";
import { stateOfVolume } from "./apply-volumes.ts";

interface Switch {
  readonly replaced: Store;
  readonly restored: Store;
  readonly timeMs: number;
}

/** The facts about a snapshot that decide how its restore ends. The leader keeps them instead of the whole state. */
export interface OutsideFacts {
  readonly regionId: string;
  readonly authority: MeshAuthority | undefined;
  readonly claimKeys: ReadonlySet<string>;
  /** The volumes whose deletion the controller has not confirmed. */
  readonly deletions: readonly StoredCsiVolume[];
  /** The host volumes whose deletion their nodes have not confirmed. */
  readonly hostDeletions: readonly HostVolume[];
}

export function outsideFactsOf({ regionId, mesh, csi, volumes }: Store): OutsideFacts {
  return {
    regionId,
    authority: mesh.authority.row,
    claimKeys: new Set(Array.from(csi.claims.values(), csiClaimKey)),
    deletions: [...csi.volumes.values()].filter(({ operation }) => operation === "delete"),
    hostDeletions: volumes.unfinished().filter(({ operation }) => operation === "delete"),
  };
}

/** The newer type of entry rules out going back to version 0.1.0, so it is used only if it makes a difference. */
export function restoreFinishName(current: Store, saved: OutsideFacts): "restoreFinish" | "restoreFinishCarryingOver" {
  const [locked] = current.variables.locked();
  const differs =
    locked !== undefined ||
    newerAuthority(current, saved) !== undefined ||
    newerClaims(current, saved).length > 0 ||
    staleDeletions(current, saved).length > 0 ||
    staleHostDeletions(current, saved).length > 0;
  return differs ? "restoreFinishCarryingOver" : "restoreFinish";
}

export function carryOver(replaced: Store, restored: Store, timeMs: number): void {
  const saved = outsideFactsOf(restored);
  const states = { replaced, restored, timeMs };
  carryLocks(replaced, restored);
  const authority = newerAuthority(replaced, saved);
  if (authority) {
    restored.mesh.authority.put({ ...authority, modifyIndex: restored.lastIndex });
    carryRootKey(states, authority);
  }
  for (const volume of staleDeletions(replaced, saved))
    restored.csi.put({ ...volume, operation: "", modifyIndex: restored.lastIndex });
  for (const volume of staleHostDeletions(replaced, saved)) {
    const kept = { ...volume, operation: "", modifyIndex: restored.lastIndex } as const;
    restored.volumes.put({ ...kept, state: stateOfVolume(restored, kept) });
  }
  for (const claim of newerClaims(replaced, saved)) carryClaim(states, claim);
}

/** A holder relies on its lock until the TTL has passed, so a restore must not free the lock for others. */
function carryLocks(replaced: Store, restored: Store): void {
  for (const held of replaced.variables.locked()) {
    if (!hasNamespace(restored, held.namespace)) continue;
    const saved = restored.variables.get(held.namespace, held.path) ?? { ...held, encrypted: null };
    restored.variables.putSilently({ ...saved, lock: held.lock, modifyIndex: restored.lastIndex });
  }
}

/**
 * Returns the authority of the mesh if its root was replaced after the snapshot, because the old root may have been
 * revoked. The authority of another cluster does not count, since the proxies of the snapshot have never trusted it.
 */
function newerAuthority({ regionId, mesh }: Store, saved: OutsideFacts): MeshAuthority | undefined {
  const [current, earlier] = [mesh.authority.row?.roots?.[0], saved.authority?.roots?.[0]];
  const isNewer = current && earlier && regionId === saved.regionId && current.notBeforeMs > earlier.notBeforeMs;
  return isNewer ? mesh.authority.row : undefined;
}

/**
 * Returns the deletions of the snapshot that the current state does not pursue. They must not be repeated, because the
 * provider may have given the same id to newer storage.
 */
function staleDeletions({ csi }: Store, { deletions }: OutsideFacts): StoredCsiVolume[] {
  return deletions.filter(
    ({ pluginId, externalId }) => csi.withExternalId(pluginId, externalId)?.operation !== "delete",
  );
}

/** A deletion that has ended since the snapshot is not repeated. It may have failed, and the volume may be in use again. */
function staleHostDeletions({ volumes }: Store, { hostDeletions }: OutsideFacts): HostVolume[] {
  return hostDeletions.filter(({ namespace, id }) => volumes.get(namespace, id)?.operation !== "delete");
}

function newerClaims({ csi }: Store, { claimKeys }: OutsideFacts): CsiClaim[] {
  return [...csi.claims.values()].filter((claim) => !claimKeys.has(csiClaimKey(claim)));
}

/**
 * A claim stands for a mount and an attachment, which exist until the leader has undone them. The claims of the snapshot
 * stay too, because the replaced state may never have known them, and releasing a claim twice does no harm.
 */
function carryClaim(states: Switch, claim: CsiClaim): void {
  const current = states.replaced.csi.get(claim.namespace, claim.volumeId);
  const volume = current && restoredVolume(states, current);
  if (!volume) return;
  states.restored.csi.putClaim({ ...claim, namespace: volume.namespace, volumeId: volume.id });
  carryNode(states, claim.nodeId);
}

/** Finds the restored volume with the same storage, whatever its id is. A missing one is added if its id is free. */
function restoredVolume(states: Switch, current: StoredCsiVolume): StoredCsiVolume | undefined {
  const { restored } = states;
  const saved = restored.csi.withExternalId(current.pluginId, current.externalId);
  if (saved) return saved;
  const namesake = restored.csi.get(current.namespace, current.id);
  if (!hasNamespace(restored, current.namespace) || (namesake && namesake.operation === "")) return undefined;
  if (namesake) restored.csi.delete(namesake);
  const volume = { ...current, modifyIndex: restored.lastIndex };
  restored.csi.put(volume);
  carryRootKey(states, volume);
  return volume;
}

/**
 * The leader frees the claims of a missing or silent node without asking it, although this one may be writing. As an
 * initializing node, it gets the usual time for a heartbeat, which then also brings its system jobs back.
 */
function carryNode({ replaced, restored }: Switch, nodeId: string): void {
  const [current, saved] = [replaced.nodes.get(nodeId), restored.nodes.get(nodeId)];
  if (!current || (saved && (!isSilent(saved.status) || isSilent(current.status)))) return;
  const index = restored.lastIndex;
  const node = saved ?? { ...current, identitySigningKeyId: restored.rootKeys.active?.keyId ?? "" };
  restored.putNode({ ...node, status: isSilent(current.status) ? "down" : "initializing", modifyIndex: index });
  ensurePools({ store: restored, index }, node.nodePool);
}

/** Keeps carried data readable if its root key is newer than the snapshot. The key encrypts and signs nothing new. */
function carryRootKey({ replaced, restored, timeMs }: Switch, { encrypted }: Pick<StoredCsiVolume, "encrypted">): void {
  const key = encrypted && replaced.rootKeys.get(encrypted.keyId);
  if (!key || restored.rootKeys.get(key.keyId)) return;
  const index = restored.lastIndex;
  const retirement = { state: "inactive", retireTimeMs: timeMs, retireIndex: 0, signsFromIndex: index } as const;
  restored.rootKeys.put({ ...key, ...retirement, modifyIndex: index });
}

function hasNamespace({ namespaces }: Store, name: string): boolean {
  return name === "default" || namespaces.get(name) !== undefined;
}
