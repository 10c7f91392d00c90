import type { HostVolume, HostVolumeClaim } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";
import { Sums, volumeSizeMib } from "./storage-sizes.ts";

/** Both tables are ordered by namespace and id. */
export interface VolumeRows {
  readonly rows: RowTable<HostVolume>;
  readonly claims: RowTable<HostVolumeClaim>;
}

type ClaimOwner = Pick<HostVolumeClaim, "namespace" | "jobId" | "taskGroupName" | "volumeName" | "nameIndex">;

/** The dynamic host volumes of a region, and the claims on sticky volumes. */
export class VolumeTable implements VolumeRows {
  readonly rows = new RowTable<HostVolume>();
  readonly claims = new RowTable<HostVolumeClaim>();
  readonly #sizesMib = new Sums();
  readonly #byNode = new RowTable<HostVolume>();
  readonly #unfinished = new Map<string, HostVolume>();
  readonly #claimsByOwner = new RowTable<HostVolumeClaim>();
  readonly #claimsByVolume = new RowTable<HostVolumeClaim>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  freeze(): VolumeRows {
    return { rows: this.rows.clone(), claims: this.claims.clone() };
  }

  get(namespace: string, id: string): HostVolume | undefined {
    return this.rows.get(rowKey(namespace, id));
  }

  named(nodeId: string, name: string): HostVolume | undefined {
    return this.#byNode.get(rowKey(nodeId, name));
  }

  ofNode(nodeId: string): HostVolume[] {
    return [...this.#byNode.values(rowKey(nodeId, ""))];
  }

  /** Returns the volumes whose nodes have not yet confirmed their creation or deletion. */
  unfinished(): HostVolume[] {
    return [...this.#unfinished.values()];
  }

  /** Adds or updates a volume. An update must not change its node or its name, because `#byNode` is keyed by them. */
  put(volume: HostVolume): void {
    const { namespace, id, nodeId, name } = volume;
    this.#count(this.get(namespace, id), -1);
    this.#count(volume, 1);
    this.rows.set(rowKey(namespace, id), volume);
    this.#byNode.set(rowKey(nodeId, name), volume);
    if (volume.operation === "") this.#unfinished.delete(id);
    else this.#unfinished.set(id, volume);
    this.#note({ table: "host_volumes", id, namespace, kind: "upsert" });
  }

  /** Removes a volume together with the claims on it. */
  delete({ namespace, id, nodeId, name }: HostVolume): void {
    this.#count(this.get(namespace, id), -1);
    this.rows.delete(rowKey(namespace, id));
    this.#byNode.delete(rowKey(nodeId, name));
    this.#unfinished.delete(id);
    for (const claim of this.claimsOn(nodeId, name)) this.deleteClaim(claim);
    this.#note({ table: "host_volumes", id, namespace, kind: "delete" });
  }

  /**
   * Returns the total size of a namespace's volumes in a node pool, or in the whole region if `pool` is empty. A
   * registered volume that names no pool counts in every pool.
   */
  sizeMib(namespace: string, pool: string): number {
    const sizes = this.#sizesMib;
    return pool === "" ? sizes.get(namespace) : sizes.get(rowKey(namespace, pool)) + sizes.get(rowKey(namespace, ""));
  }

  #count(volume: HostVolume | undefined, sign: 1 | -1): void {
    if (!volume) return;
    for (const key of [volume.namespace, rowKey(volume.namespace, volume.nodePool)])
      this.#sizesMib.add(key, sign * volumeSizeMib(volume));
  }

  claimOf(owner: ClaimOwner): HostVolumeClaim | undefined {
    return this.#claimsByOwner.get(ownerKey(owner));
  }

  claimsOfJob(namespace: string, jobId: string): HostVolumeClaim[] {
    return [...this.#claimsByOwner.values(rowKey(namespace, jobId, ""))];
  }

  claimsOn(nodeId: string, name: string): HostVolumeClaim[] {
    return [...this.#claimsByVolume.values(rowKey(nodeId, name, ""))];
  }

  putClaim(claim: HostVolumeClaim): void {
    const { namespace, id, nodeId, volumeName } = claim;
    this.claims.set(rowKey(namespace, id), claim);
    this.#claimsByOwner.set(ownerKey(claim), claim);
    this.#claimsByVolume.set(rowKey(nodeId, volumeName, id), claim);
    this.#note({ table: "host_volume_claims", id, namespace, kind: "upsert" });
  }

  deleteClaim(claim: HostVolumeClaim): void {
    const { namespace, id, nodeId, volumeName } = claim;
    this.claims.delete(rowKey(namespace, id));
    this.#claimsByOwner.delete(ownerKey(claim));
    this.#claimsByVolume.delete(rowKey(nodeId, volumeName, id));
    this.#note({ table: "host_volume_claims", id, namespace, kind: "delete" });
  }
}

function ownerKey({ namespace, jobId, taskGroupName, volumeName, nameIndex }: ClaimOwner): string {
  return rowKey(namespace, jobId, taskGroupName, volumeName, String(nameIndex));
}
