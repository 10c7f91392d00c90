import type { VolumeUse } from "#core/model";

/** Counts the allocations that use each host volume, by kind of access. Nodes are identified by their slots. */
export class VolumeCounts {
  readonly #counts = new Map<string, number>();

  add(node: number, uses: readonly VolumeUse[], sign: 1 | -1): void {
    for (const use of uses) {
      const count = this.get(node, use) + sign;
      if (count === 0) this.#counts.delete(keyOf(node, use));
      else this.#counts.set(keyOf(node, use), count);
    }
  }

  get(node: number, use: VolumeUse): number {
    return this.#counts.get(keyOf(node, use)) ?? 0;
  }
}

function keyOf(node: number, { name, access }: VolumeUse): string {
  return `${node} ${access} ${name}`;
}
