import type { Constraint, Job, Node, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import { Candidacy } from "./candidates.ts";
import type { UpdateKind } from "./changes.ts";
import type { TextSearch } from "./constraint.ts";
import { DistinctProperties, type NodeCounts } from "./distinct.ts";
import { constraintsOf, distinctHosts, driversOf, Feasibility, isDistinct } from "./feasibility.ts";
import { eachInSteps, type Steps } from "./steps.ts";
import { VolumeNeeds } from "./volumes.ts";

/**
 * Decides which allocations may stay on their nodes under a new version of the job. The new version may rule out some
 * nodes or add `distinct` constraints. All groups of a job share one `Residence`, because such constraints can span
 * groups.
 */
export class Residence {
  readonly #store: Store;
  readonly #job: Job;
  readonly #search: TextSearch;
  readonly #candidacy: Candidacy;
  /** The number of allocations of the job on each node that stay there. */
  readonly #jobNodes = new Map<number, number>();

  constructor(store: Store, job: Job, search: TextSearch) {
    this.#store = store;
    this.#job = job;
    this.#search = search;
    this.#candidacy = new Candidacy(store, job);
  }

  /** Whether a node is in the job's node pool and in one of its datacenters. */
  isInReach(node: number): boolean {
    return this.#candidacy.isInPool(node) && this.#candidacy.isInDatacenter(node);
  }

  /** Returns a function that says whether a node suits the group, regardless of what runs there. */
  suitability(group: TaskGroup): (slot: number) => boolean {
    const feasibility = new Feasibility(this.#job, group, this.#search);
    const volumes = new VolumeNeeds(this.#store, this.#job, group, 0);
    return (slot) => {
      const node = this.#store.nodes.at(slot);
      return (
        node !== undefined && this.isInReach(slot) && feasibility.refuse(node) === undefined && !volumes.faultOn(node)
      );
    };
  }

  /**
   * Returns a function that says whether the node of a live allocation lacks only what that allocation already uses,
   * such as a driver whose daemon restarts. The node has a fault then, and the new version does not rule it out.
   */
  recoverability(group: TaskGroup): (slot: number) => boolean {
    const { allocations, nodes } = this.#store;
    const feasibility = new Feasibility(this.#job, group, this.#search);
    const volumes = new VolumeNeeds(this.#store, this.#job, group, 0);
    return (slot) => {
      const nodeSlot = allocations.columns.node.get(slot);
      const node = nodes.at(nodeSlot);
      if (!node || !allocations.isLiveAt(slot) || !this.isInReach(nodeSlot)) return false;
      const old = allocations.versionAt(slot).group;
      const { drivers } = feasibility.unmetBy(node);
      if (drivers.some((driver) => !driversOf(old).includes(driver))) return false;
      if (this.#breaksConstraint(feasibility, node, slot) || feasibility.networks.refuse(node)) return false;
      if (feasibility.devices?.suits(node) === false && deviceKey(old) !== deviceKey(group)) return false;
      return volumes.mayRecoverOn(node, old);
    };
  }

  /** A driver that is away takes its attributes with it, so constraints on them count only if they are new. */
  #breaksConstraint(feasibility: Feasibility, node: Node, slot: number): boolean {
    const { constraints, drivers } = feasibility.unmetBy(node);
    const { job, group } = this.#store.allocations.versionAt(slot);
    const isExcused = ({ lTarget, operand, rTarget }: Constraint): boolean =>
      drivers.some((driver) => lTarget.replace(/}$/, ".").startsWith(`\${attr.driver.${driver}.`)) &&
      constraintsOf(job, group).some(
        (old) => old.lTarget === lTarget && old.operand === operand && old.rTarget === rTarget,
      );
    return !constraints.every(isExcused);
  }

  /** Reclassifies in-place updates as destructive if the allocation cannot stay on its node. */
  *sort(
    group: TaskGroup,
    sorted: Readonly<Record<UpdateKind, number[]>>,
  ): Steps<Readonly<Record<UpdateKind, number[]>>> {
    const { allocations } = this.#store;
    const nodeOf = (slot: number): number => allocations.columns.node.get(slot);
    const counts = { job: this.#jobNodes, group: new Map<number, number>() };
    const isApart = constraintsOf(this.#job, group).some(({ operand }) => isDistinct(operand));
    const count = (node: number): void => {
      if (!isApart) return;
      for (const nodes of [counts.job, counts.group]) nodes.set(node, (nodes.get(node) ?? 0) + 1);
    };
    if (isApart) for (const slot of sorted.none) if (allocations.isLiveAt(slot)) count(nodeOf(slot));
    if (sorted["in-place"].length === 0) return sorted;
    const properties = new DistinctProperties(this.#job, group, this.#store, counts);
    const mayStay = this.#mayStay(group, counts);
    const [staying, leaving]: [number[], number[]] = [[], []];
    yield* eachInSteps(sorted["in-place"], (slot) => {
      const node = this.#store.nodes.at(nodeOf(slot));
      if (node && mayStay(node, slot) && properties.refuse(node) === undefined) {
        count(nodeOf(slot));
        properties.add(node);
        staying.push(slot);
      } else leaving.push(slot);
    });
    return { ...sorted, "in-place": staying, destructive: [...sorted.destructive, ...leaving] };
  }

  /**
   * An update in place changes neither drivers nor devices, so only the constraints count. A driver that is away for a
   * moment must not cost the tasks that still run.
   */
  #mayStay(
    group: TaskGroup,
    counts: Readonly<Record<"job" | "group", NodeCounts>>,
  ): (node: Node, slot: number) => boolean {
    const feasibility = new Feasibility(this.#job, group, this.#search);
    const distinct = distinctHosts(this.#job, group);
    const occupied = distinct && counts[distinct];
    return (node, slot) => {
      const nodeSlot = this.#store.allocations.columns.node.get(slot);
      return this.isInReach(nodeSlot) && !occupied?.has(nodeSlot) && !this.#breaksConstraint(feasibility, node, slot);
    };
  }
}

/** Affinities are left out, because they cannot rule out a node. */
function deviceKey({ tasks }: TaskGroup): string {
  const requests = (tasks ?? []).flatMap(({ resources }) => resources?.devices ?? []);
  return JSON.stringify(requests.map(({ name, count, constraints }) => [name, count, constraints]));
}
