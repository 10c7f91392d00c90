import type { VolumeUse } from "#core/model";
import { rowKey } from "./row-table.ts";

/** Counts the allocations that use each volume, by kind of access. Nodes are identified by their slots. */
export class VolumeCounts {
  readonly #counts = new Map<string, number>();
  readonly #csiOfNode = new Map<number, Map<string, number>>();

  add(node: number, uses: readonly VolumeUse[], sign: 1 | -1): void {
    for (const use of uses) {
      addTo(this.#counts, keyOf(node, use), sign);
      if (!use.csi) continue;
      addTo(this.#counts, totalKeyOf(use), sign);
      const ofNode = this.#csiOfNode.get(node) ?? new Map<string, number>();
      this.#csiOfNode.set(node, ofNode);
      addTo(ofNode, rowKey(use.csi.namespace, use.name), sign);
    }
  }

  /** Returns the number of such uses on the node or, for a CSI volume, in the whole region. */
  get(node: number, use: VolumeUse): number {
    return this.#counts.get(keyOf(node, use)) ?? 0;
  }

  /** Returns the number of all uses of the same CSI volume. */
  total(use: VolumeUse): number {
    return this.#counts.get(totalKeyOf(use)) ?? 0;
  }

  /** Returns the number of uses of each CSI volume on a node, by the key of the volume's row. */
  csiOf(node: number): ReadonlyMap<string, number> {
    return this.#csiOfNode.get(node) ?? new Map<string, number>();
  }
}

export function addTo(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

function keyOf(node: number, { name, access, csi }: VolumeUse): string {
  return csi ? `csi ${csi.namespace} ${csi.accessMode} ${access} ${name}` : `${node} ${access} ${name}`;
}

function totalKeyOf({ name, csi }: VolumeUse): string {
  return `all ${csi?.namespace} ${name}`;
}
