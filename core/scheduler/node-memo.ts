import type { Node } from "#core/model";
import type { Store } from "#core/store";

/**
 * Caches a value for each node during one evaluation. The value is looked up through the columns of the node table,
 * because reading the rows of ten thousand nodes takes longer than everything else that is done with them.
 */
export class NodeMemo<T extends object | number | boolean> {
  readonly #nodes: Store["nodes"];
  readonly #isByClass: boolean;
  readonly #compute: (node: Node) => T;
  readonly #answers: (T | undefined)[] = [];

  /** `scope` says whether all nodes of a computed class share the answer. */
  constructor({ nodes }: Store, scope: "class" | "node", compute: (node: Node) => T) {
    this.#nodes = nodes;
    this.#isByClass = scope === "class";
    this.#compute = compute;
  }

  /** Returns undefined if the node was removed before the answer was known. */
  at(slot: number): T | undefined {
    const key = this.#isByClass ? this.#nodes.columns.computedClass.get(slot) : slot;
    return this.#answers[key] ?? this.#learn(slot, key);
  }

  #learn(slot: number, key: number): T | undefined {
    const node = this.#nodes.at(slot);
    return node && (this.#answers[key] = this.#compute(node));
  }
}
