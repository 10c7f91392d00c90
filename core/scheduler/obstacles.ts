import { type Constraint, isSystemJob, type Job, type Node, type TaskGroup, type VolumeUse } from "#core/model";
import { rowKey, type Store, UsageChanges } from "#core/store";
import { Candidacy } from "./candidates.ts";
import { resolveTarget, TextSearch } from "./constraint.ts";
import { freeCores } from "./cores.ts";
import { fullCsiPlugin } from "./csi.ts";
import { type BusyDevice, freeAfter, type MissingDevice } from "./devices.ts";
import { Fit, type FitContext } from "./fit.ts";
import type { MissingNetwork } from "./networks.ts";
import { assignPorts } from "./ports.ts";
import type { Decision } from "./schedule.ts";
import { covers } from "./system.ts";
import { evictablePriority, mayEvict } from "./victims.ts";
import type { VolumeFault } from "./volumes.ts";

/** The maximum number of unmet constraints that are listed for one node. */
const CONSTRAINTS_MAX = 20;

/** A resource that a node is short of. All numbers are in the unit of the resource. */
export interface Shortage {
  readonly kind: "cores" | "cpu" | "memory" | "disk";
  readonly missing: number;
  readonly needed: number;
  /** The amount that the node has for allocations when it is empty. */
  readonly total: number;
}

/** Something that keeps a node from taking another allocation of a group. */
export type Obstacle =
  | { readonly kind: "present" | "status" | "draining" | "ineligible" | "pool" | "datacenter" }
  | {
      readonly kind: "constraint";
      readonly constraint: Constraint;
      /** The value that the node has for the left side, if it has one. */
      readonly actual: string | undefined;
    }
  | { readonly kind: "driver"; readonly driver: string }
  | MissingDevice
  | BusyDevice
  | { readonly kind: "distinct-hosts" }
  | { readonly kind: "distinct-property"; readonly text: string }
  | { readonly kind: "volume"; readonly fault: VolumeFault }
  | { readonly kind: "busy-volume"; readonly use: VolumeUse }
  | { readonly kind: "volume-limit"; readonly pluginId: string }
  | MissingNetwork
  | Shortage
  | { readonly kind: "port"; readonly port: number }
  | { readonly kind: "dynamic-ports" };

type Counts = Map<number, number>;

/**
 * Finds everything that keeps nodes from taking more allocations of a job. `decision` is what the scheduler would do
 * now. Its changes are treated as applied, so the room that its placements take does not count as free.
 */
export class Prospects {
  readonly #store: Store;
  readonly #job: Job;
  readonly #changes: UsageChanges;
  readonly #priorityMax: number;
  readonly #candidacy: Candidacy;
  readonly #search: TextSearch;
  readonly #jobNodes: Counts = new Map();
  readonly #groupNodes = new Map<string, Counts>();
  /** The nodes on which a group of a system job needs no other allocation. */
  readonly #covered = new Map<string, Set<number>>();
  readonly #isSystem: boolean;
  /** The group and number of each instance that needs no other allocation. */
  readonly #settled = new Set<string>();

  constructor(store: Store, job: Job, decision: Decision) {
    this.#store = store;
    this.#job = job;
    this.#changes = new UsageChanges(store.nodes);
    this.#priorityMax = evictablePriority(store, job);
    this.#candidacy = new Candidacy(store, job);
    this.#search = new TextSearch(store.nodes.size);
    this.#isSystem = isSystemJob(job);
    // Count the room of old allocations as free, because their replacements can use it.
    const stopped = new Set([...decision.stopped.map(({ slot }) => slot), ...(decision.kept ?? [])]);
    for (const slot of stopped) this.#free(slot);
    for (const slot of store.allocations.ofJob(job.namespace, job.id)) if (!stopped.has(slot)) this.#countPresent(slot);
    for (const { group, placements } of decision.placed) {
      for (const { node, nameIndex, usage, preempted } of placements) {
        this.#settled.add(rowKey(group.name, String(nameIndex)));
        for (const slot of preempted ?? []) this.#free(slot);
        this.#changes.take(node, usage);
        this.#count(group.name, node);
        this.#coveredOf(group.name).add(node);
      }
    }
  }

  /**
   * Returns a function that lists the obstacles of a node, by its slot. The list is empty if the node could take an
   * allocation.
   */
  forGroup(group: TaskGroup): (slot: number) => readonly Obstacle[] {
    const context: FitContext = {
      store: this.#store,
      changes: this.#changes,
      seed: 0,
      algorithm: "binpack",
      collisions: this.#nodesOf(group.name),
      jobNodes: this.#jobNodes,
      search: this.#search,
    };
    const fit = new Fit(this.#job, group, context, this.#firstWaiting(group));
    return (slot) => {
      const node = this.#store.nodes.at(slot);
      if (!node) return [{ kind: "status" }];
      if (this.#isSystem && this.#coveredOf(group.name).has(slot)) return [{ kind: "present" }];
      return [...this.#exclusions(slot, node), ...unsuitable(fit, slot, node), ...this.#lackOfRoom(fit, slot, node)];
    };
  }

  /**
   * Returns the number of the first unplaced instance. The number matters, because instances may need different
   * volumes.
   */
  #firstWaiting({ name, count }: TaskGroup): number | undefined {
    for (let index = 0; index < count; index++) if (!this.#settled.has(rowKey(name, String(index)))) return index;
    return undefined;
  }

  #free(slot: number): void {
    const { allocations } = this.#store;
    if (allocations.isLiveAt(slot)) this.#changes.free(allocations.columns.node.get(slot), allocations.usageAt(slot));
  }

  #countPresent(slot: number): void {
    const { allocations } = this.#store;
    const [group, node] = [allocations.groupAt(slot), allocations.columns.node.get(slot)];
    if (allocations.isLiveAt(slot)) this.#count(group, node);
    const isDone = allocations.desiredAt(slot) === "run" && allocations.clientAt(slot) === "complete";
    if ((isDone || allocations.isLiveAt(slot)) && allocations.jobAt(slot).version === this.#job.version)
      this.#settled.add(rowKey(group, String(allocations.columns.nameIndex.get(slot))));
    if (this.#isSystem && covers(this.#store, this.#job, slot)) this.#coveredOf(group).add(node);
  }

  #count(group: string, node: number): void {
    for (const counts of [this.#jobNodes, this.#nodesOf(group)]) counts.set(node, (counts.get(node) ?? 0) + 1);
  }

  #nodesOf(group: string): Counts {
    const counts = this.#groupNodes.get(group) ?? new Map<number, number>();
    this.#groupNodes.set(group, counts);
    return counts;
  }

  #coveredOf(group: string): Set<number> {
    const covered = this.#covered.get(group) ?? new Set<number>();
    this.#covered.set(group, covered);
    return covered;
  }

  /** Returns the reasons for which the scheduler would not even consider the node. */
  #exclusions(slot: number, node: Node): Obstacle[] {
    const found: Obstacle[] = [];
    if (!this.#candidacy.isReady(slot)) found.push({ kind: "status" });
    if (!this.#candidacy.isEligible(slot)) found.push({ kind: node.drainStrategy ? "draining" : "ineligible" });
    if (!this.#candidacy.isInPool(slot)) found.push({ kind: "pool" });
    if (!this.#candidacy.isInDatacenter(slot)) found.push({ kind: "datacenter" });
    return found;
  }

  /** Returns the resources and ports that are missing even if the job evicts everything that it may evict. */
  #lackOfRoom(fit: Fit, slot: number, node: Node): Obstacle[] {
    if (fit.fitsInto(slot, this.#changes)) return [];
    const use = this.#changes.busyVolume(slot, fit.ask.usage);
    const changes = this.#priorityMax > 0 ? this.#withoutEvictable(slot) : this.#changes;
    const pluginId = fullCsiPlugin(this.#store, changes, slot, fit.ask.usage);
    return [
      ...(use ? [{ kind: "busy-volume", use } as const] : []),
      ...(pluginId === undefined ? [] : [{ kind: "volume-limit", pluginId } as const]),
      ...this.#shortages(fit, slot, node, changes),
    ];
  }

  #withoutEvictable(node: number): UsageChanges {
    const { allocations } = this.#store;
    const changes = new UsageChanges(this.#store.nodes, this.#changes);
    for (const slot of allocations.ofNode(node)) {
      if (allocations.isLiveAt(slot) && mayEvict(this.#job, this.#priorityMax, allocations.jobAt(slot)))
        changes.free(node, allocations.usageAt(slot));
    }
    return changes;
  }

  #shortages(fit: Fit, slot: number, node: Node, changes: UsageChanges): Obstacle[] {
    const { columns } = this.#store.nodes;
    const [needed, missing] = [fit.usageOn(slot), changes.shortage(slot, fit.usageOn(slot))];
    const cores = fit.ask.cores.reduce((sum, { count }) => sum + count, 0);
    const free = cores === 0 ? 0 : freeCores(node, (core) => changes.isCoreTaken(slot, core)).length;
    const allCores = cores === 0 ? 0 : freeCores(node, () => false).length;
    const shortages: Shortage[] = [
      { kind: "cores", missing: cores - free, needed: cores, total: allCores },
      { kind: "cpu", missing: missing.cpuMhz, needed: needed.cpuMhz, total: columns.cpuMhz.get(slot) },
      { kind: "memory", missing: missing.memoryMib, needed: needed.memoryMib, total: columns.memoryMib.get(slot) },
      { kind: "disk", missing: missing.diskMib, needed: needed.diskMib, total: columns.diskMib.get(slot) },
    ];
    const busy = fit.devices?.busyOn(node, freeAfter(changes, slot));
    return [
      ...shortages.filter((each) => each.missing > 0),
      ...(busy ? [busy] : []),
      ...missingPorts(fit, slot, node, changes),
    ];
  }
}

/** Returns the reasons for which the node could not run the group even if it were empty. */
function unsuitable(fit: Fit, slot: number, node: Node): Obstacle[] {
  const { constraints, drivers } = fit.feasibility.unmetBy(node);
  const device = fit.devices?.missingOn(node);
  const fault = fit.volumes.faultOn(node);
  const property = fit.refuseProperty(node);
  const network = fit.feasibility.networks.missingOn(node);
  // Bridge mode implies a constraint for each CNI plugin that it needs. If the mode is already reported as missing,
  // these constraints are left out.
  const isRepeated = ({ lTarget }: Constraint): boolean =>
    network?.kind === "network-mode" && lTarget.startsWith("${attr.plugins.cni.");
  const unmet = constraints.filter((constraint) => !isRepeated(constraint));
  return [
    ...unmet.slice(0, CONSTRAINTS_MAX).map(
      (constraint): Obstacle => ({
        kind: "constraint",
        constraint,
        actual: resolveTarget(node, constraint.lTarget),
      }),
    ),
    ...(device ? [device] : []),
    ...drivers.map((driver): Obstacle => ({ kind: "driver", driver })),
    ...(network ? [network] : []),
    ...(fault ? [{ kind: "volume", fault } as const] : []),
    ...(fit.refuseHost(slot) === undefined ? [] : [{ kind: "distinct-hosts" } as const]),
    ...(property === undefined ? [] : [{ kind: "distinct-property", text: property } as const]),
  ];
}

function missingPorts(fit: Fit, slot: number, node: Node, changes: UsageChanges): Obstacle[] {
  if (fit.hasPorts(slot, changes) || fit.feasibility.networks.missingOn(node)) return [];
  const { group } = fit.ask;
  const network = group.networks?.[0];
  const taken = (network?.reservedPorts ?? []).filter((port) => {
    const alone = { ...group, networks: network ? [{ ...network, reservedPorts: [port], dynamicPorts: null }] : null };
    return !assignPorts(changes, slot, alone, 0).ok;
  });
  return taken.length === 0 ? [{ kind: "dynamic-ports" }] : taken.map(({ value }) => ({ kind: "port", port: value }));
}
