import type { CsiClaim, StoredCsiVolume } from "#core/model";
import type { RowChange } from "./change.ts";
import { CsiPlugins } from "./csi-plugins.ts";
import { rowKey, RowTable } from "./row-table.ts";
import { RowsByKey } from "./rows-by-key.ts";

export function csiClaimKey({
  namespace,
  volumeId,
  allocId,
}: Pick<CsiClaim, "namespace" | "volumeId" | "allocId">): string {
  return rowKey(namespace, volumeId, allocId);
}

/** The CSI volumes of a region, their claims and their plugins. A change to a claim counts as a change to its volume. */
export class CsiTables {
  readonly volumes = new RowTable<StoredCsiVolume>();
  readonly claims = new RowTable<CsiClaim>();
  readonly plugins: CsiPlugins;
  readonly byKey = new RowsByKey<StoredCsiVolume>();
  readonly #byExternalId = new Map<string, StoredCsiVolume>();
  readonly #claimsByAllocation = new RowTable<CsiClaim>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
    this.plugins = new CsiPlugins(note);
  }

  get(namespace: string, id: string): StoredCsiVolume | undefined {
    return this.volumes.get(rowKey(namespace, id));
  }

  withExternalId(pluginId: string, externalId: string): StoredCsiVolume | undefined {
    return this.#byExternalId.get(rowKey(pluginId, externalId));
  }

  hasVolumesIn(namespace: string): boolean {
    return this.volumes.values(rowKey(namespace, "")).next().done !== true;
  }

  /** Adds or updates a volume. An update must not change its plugin. */
  put(volume: StoredCsiVolume): void {
    const { namespace, id, pluginId, externalId, encrypted } = volume;
    const known = this.get(namespace, id);
    if (known) this.#unindex(known);
    else this.plugins.countVolume(pluginId, 1);
    this.volumes.set(rowKey(namespace, id), volume);
    if (externalId !== "") this.#byExternalId.set(rowKey(pluginId, externalId), volume);
    if (encrypted) this.byKey.add(encrypted.keyId, volume);
    this.#note({ table: "csi_volumes", id, namespace, kind: "upsert" });
  }

  /** Removes a stored volume together with its claims. */
  delete(volume: StoredCsiVolume): void {
    const { namespace, id } = volume;
    for (const claim of this.claimsOn(namespace, id)) this.deleteClaim(claim);
    this.#unindex(volume);
    this.volumes.delete(rowKey(namespace, id));
    this.plugins.countVolume(volume.pluginId, -1);
    this.#note({ table: "csi_volumes", id, namespace, kind: "delete" });
  }

  #unindex(volume: StoredCsiVolume): void {
    this.#byExternalId.delete(rowKey(volume.pluginId, volume.externalId));
    if (volume.encrypted) this.byKey.delete(volume.encrypted.keyId, volume);
  }

  claimsOn(namespace: string, volumeId: string): CsiClaim[] {
    return [...this.claims.values(rowKey(namespace, volumeId, ""))];
  }

  claimsOf(allocId: string): CsiClaim[] {
    return [...this.#claimsByAllocation.values(rowKey(allocId, ""))];
  }

  putClaim(claim: CsiClaim): void {
    this.claims.set(csiClaimKey(claim), claim);
    this.#claimsByAllocation.set(rowKey(claim.allocId, claim.volumeId), claim);
    this.#note({ table: "csi_volumes", id: claim.volumeId, namespace: claim.namespace, kind: "upsert" });
  }

  deleteClaim(claim: CsiClaim): void {
    if (!this.claims.delete(csiClaimKey(claim))) return;
    this.#claimsByAllocation.delete(rowKey(claim.allocId, claim.volumeId));
    this.#note({ table: "csi_volumes", id: claim.volumeId, namespace: claim.namespace, kind: "upsert" });
  }
}
