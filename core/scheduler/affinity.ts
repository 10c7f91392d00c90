import type { Affinity, Job, Node, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import { escapesClass } from "./computed-class.ts";
import { meets, type TextSearch } from "./constraint.ts";
import { NodeMemo } from "./node-memo.ts";

/**
 * Scores how well nodes suit the affinities of a job, its group and the group's tasks. The score is remembered for each
 * computed class, unless an affinity asks for a value that differs within a class.
 */
export class Affinities {
  readonly #affinities: readonly Affinity[];
  readonly #weights: number;
  readonly #search: TextSearch;
  readonly #scores: NodeMemo<number>;

  constructor(job: Job, group: TaskGroup, store: Store, search: TextSearch) {
    const ofTasks = (group.tasks ?? []).flatMap((task) => task.affinities ?? []);
    this.#affinities = [...(job.affinities ?? []), ...(group.affinities ?? []), ...ofTasks];
    this.#weights = this.#affinities.reduce((sum, { weight }) => sum + Math.abs(weight), 0);
    this.#search = search;
    const escapes = this.#affinities.some(({ lTarget, rTarget }) => escapesClass(lTarget) || escapesClass(rTarget));
    this.#scores = new NodeMemo(store, escapes ? "node" : "class", (node) => this.#score(node));
  }

  /** Whether there are no affinities, in which case they do not contribute to a node's score. */
  get isEmpty(): boolean {
    return this.#weights === 0;
  }

  /** Returns the total weight of the affinities that the node meets, divided by the sum of all absolute weights. */
  scoreAt(slot: number): number {
    return this.#scores.at(slot) ?? 0;
  }

  #score(node: Node): number {
    const met = this.#affinities.filter((affinity) => meets(node, affinity, this.#search));
    return met.reduce((sum, { weight }) => sum + weight, 0) / this.#weights;
  }
}
