/**
 * Numbers by the slot of a node. Unlike a `Column`, it has no chunks and cannot be frozen, because snapshots contain
 * the rows of nodes instead. The scheduler reads a dozen values of every node for each job, which is much faster from a
 * plain array.
 */
export class NodeColumn {
  readonly #values: number[] = [];

  get(slot: number): number {
    return this.#values[slot] as number;
  }

  set(slot: number, value: number): void {
    this.#values[slot] = value;
  }

  add(slot: number, delta: number): void {
    this.#values[slot] = this.get(slot) + delta;
  }
}
