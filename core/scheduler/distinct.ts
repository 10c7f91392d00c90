import type { Constraint, Job, Node, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import { resolveTarget } from "./constraint.ts";

/** The number of live allocations on each node, by the slot of the node. */
export type NodeCounts = ReadonlyMap<number, number>;

export function countNodes(nodes: Iterable<number>): Map<number, number> {
  const counts = new Map<number, number>();
  for (const node of nodes) counts.set(node, (counts.get(node) ?? 0) + 1);
  return counts;
}

/** A `distinct_property` constraint, with the number of allocations for each value of the property. */
interface Property {
  readonly target: string;
  readonly limit: number;
  readonly used: Map<string, number>;
}

/**
 * Limits how many allocations may run on nodes with the same value of a property. A constraint of the job counts the
 * allocations of all its groups, and one of a group only those of the group.
 */
export class DistinctProperties {
  readonly #properties: readonly Property[];

  constructor(
    job: Job,
    group: TaskGroup,
    store: Store,
    counts: { readonly job: NodeCounts; readonly group: NodeCounts },
  ) {
    const read = (constraints: readonly Constraint[] | null, nodes: NodeCounts): Property[] =>
      (constraints ?? [])
        .filter(({ operand }) => operand === "distinct_property")
        .map(({ lTarget, rTarget }) => ({
          target: lTarget,
          limit: rTarget === "" ? 1 : Number(rTarget),
          used: usedValues(store, lTarget, nodes),
        }));
    this.#properties = [...read(job.constraints, counts.job), ...read(group.constraints, counts.group)];
  }

  get isEmpty(): boolean {
    return this.#properties.length === 0;
  }

  /** Returns the reason why no further allocation may run on the node, or undefined if one may. */
  refuse(node: Node): string | undefined {
    for (const { target, limit, used } of this.#properties) {
      const value = resolveTarget(node, target);
      if (value === undefined) return `missing property "${target}"`;
      const count = used.get(value) ?? 0;
      if (count >= limit) return `distinct_property: ${target}=${value} used by ${count} allocs`;
    }
    return undefined;
  }

  /** Counts a new allocation on the node, or with -1, one that leaves it. */
  add(node: Node, change: 1 | -1 = 1): void {
    for (const { target, used } of this.#properties) {
      const value = resolveTarget(node, target);
      if (value !== undefined) used.set(value, (used.get(value) ?? 0) + change);
    }
  }
}

function usedValues(store: Store, target: string, nodes: NodeCounts): Map<string, number> {
  const used = new Map<string, number>();
  for (const [slot, count] of nodes) {
    const node = store.nodes.at(slot);
    const value = node && resolveTarget(node, target);
    if (value !== undefined) used.set(value, (used.get(value) ?? 0) + count);
  }
  return used;
}
