import type { Constraint, Job, Node, TaskGroup } from "#core/model";
import type { GroupVersion, Store } from "#core/store";
import { resolveTarget } from "./constraint.ts";

/** The number of live allocations on each node, by the slot of the node. */
export type NodeCounts = ReadonlyMap<number, number>;

type JobAndGroupCounts = Readonly<Record<"job" | "group", NodeCounts>>;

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

  constructor(job: Job, group: TaskGroup, store: Store, counts: JobAndGroupCounts) {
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

  /** Whether one more allocation on the node would raise a count above both its limit and its value in `before`. */
  wouldWorsen(node: Node, before: DistinctProperties): boolean {
    return this.#properties.some(({ target, limit, used }, at) => {
      const value = resolveTarget(node, target);
      if (value === undefined) return false;
      return (used.get(value) ?? 0) >= Math.max(limit, before.#properties[at]?.used.get(value) ?? 0);
    });
  }

  /** Counts a new allocation on the node. A `change` of -1 subtracts an allocation that leaves the node. */
  add(node: Node, change: 1 | -1 = 1): void {
    for (const { target, used } of this.#properties) {
      const value = resolveTarget(node, target);
      if (value !== undefined) used.set(value, (used.get(value) ?? 0) + change);
    }
  }
}

/** The `distinct_property` constraints of a group's earlier versions, which decide whether their allocations can stay. */
export class EarlierProperties {
  readonly #store: Store;
  readonly #counts: JobAndGroupCounts;
  readonly #versions = new Map<GroupVersion, Readonly<Record<"planned" | "stored", DistinctProperties>>>();

  /** `counts` includes the changes of the plan. Call `add` whenever these counts change. */
  constructor(store: Store, counts: JobAndGroupCounts) {
    this.#store = store;
    this.#counts = counts;
  }

  /**
   * Whether an allocation of this version may stay on the node. A limit that was already exceeded before the plan, for
   * example because a node has changed, is no reason to stop a running allocation.
   */
  allows(version: GroupVersion, node: Node): boolean {
    let known = this.#versions.get(version);
    if (!known) {
      const [store, { job, group }] = [this.#store, version];
      const planned = new DistinctProperties(job, group, store, this.#counts);
      if (planned.isEmpty) return true;
      known = { planned, stored: new DistinctProperties(job, group, store, storedCounts(store, version)) };
      this.#versions.set(version, known);
    }
    return !known.planned.wouldWorsen(node, known.stored);
  }

  add(node: Node, change: 1 | -1): void {
    for (const { planned } of this.#versions.values()) planned.add(node, change);
  }
}

function storedCounts({ allocations }: Store, { job, group }: GroupVersion): JobAndGroupCounts {
  const nodeOf = (slot: number): number => allocations.columns.node.get(slot);
  const live = allocations.ofJob(job.namespace, job.id).filter((slot) => allocations.isLiveAt(slot));
  const ofGroup = live.filter((slot) => allocations.groupAt(slot) === group.name);
  return { job: countNodes(live.map(nodeOf)), group: countNodes(ofGroup.map(nodeOf)) };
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
