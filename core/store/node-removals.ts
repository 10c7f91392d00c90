/** A node whose removal has been forgotten keeps its tasks when it returns, which is the safe mistake. */
const REMOVALS_MAX = 10_000;

/** The most recently removed nodes. A node that returns learns from this whether it was removed on purpose. */
export class NodeRemovals {
  readonly #indexes = new Map<string, number>();

  /** The ids of the nodes with the index of their latest removal, oldest first. */
  get all(): readonly (readonly [nodeId: string, index: number])[] {
    return [...this.#indexes];
  }

  /** Returns the index at which a node was last removed, or 0. */
  indexOf(nodeId: string): number {
    return this.#indexes.get(nodeId) ?? 0;
  }

  note(nodeId: string, index: number): void {
    this.#indexes.delete(nodeId);
    this.#indexes.set(nodeId, index);
    if (this.#indexes.size > REMOVALS_MAX) this.#indexes.delete(this.#indexes.keys().next().value as string);
  }
}
