import type { Job, Node, SharedNetworks, TaskCores, TaskDevices, TaskGroup } from "#core/model";
import {
  type FreeShares,
  type NodeScores,
  type Store,
  type Usage,
  type UsageChanges,
  withCores,
  withDevices,
} from "#core/store";
import { Affinities } from "./affinity.ts";
import { type Ask, askOf, shortageOn, usageOn } from "./ask.ts";
import type { TextSearch } from "./constraint.ts";
import { assignCores } from "./cores.ts";
import { csiShortage } from "./csi.ts";
import { type DeviceNeeds, freeAfter } from "./devices.ts";
import { DistinctProperties, EarlierProperties } from "./distinct.ts";
import { distinctHosts, Feasibility } from "./feasibility.ts";
import { isMemoryMaxDenied } from "./pool-settings.ts";
import { assignPorts } from "./ports.ts";
import { type Algorithm, rankFit } from "./score.ts";
import { PENALTY, ScoreLists } from "./score-lists.ts";
import { Spreads, withBoost } from "./spread.ts";
import { VolumeNeeds } from "./volumes.ts";

/** An empty set of penalties. Penalties are the nodes on which the predecessors of an allocation have failed. */
export const noPenalties: ReadonlySet<number> = new Set();

/** The refusal of a node that was removed while the job was being scheduled. */
const GONE: Refusal = { kind: "filtered", reason: "node does not exist" };

/** The state that all placements of one evaluation share. */
export interface FitContext {
  readonly store: Store;
  /** The resources that the plan so far frees and uses. */
  readonly changes: UsageChanges;
  readonly seed: number;
  readonly algorithm: Algorithm;
  /** The number of live allocations of the group on each node. Nodes that have some get a lower score. */
  readonly collisions: Map<number, number>;
  /** The number of live allocations of any group of the job on each node, including those of this plan. */
  readonly jobNodes: Map<number, number>;
  readonly search: TextSearch;
}

/**
 * The reason why a node cannot take an allocation. A "filtered" node can never run the group; an "exhausted" node lacks
 * room now.
 */
export type Refusal =
  | { readonly kind: "filtered"; readonly reason: string }
  | { readonly kind: "exhausted"; readonly reason: string };

/** The ports, cores and other resources that an allocation was given on its node. */
export interface Given {
  readonly shared: SharedNetworks;
  readonly cores: readonly TaskCores[];
  readonly devices: readonly TaskDevices[] | null;
  readonly usage: Usage;
}

/** Decides whether, and how well, a node suits one group of a job. */
export class Fit {
  readonly ask: Ask;
  readonly feasibility: Feasibility;
  readonly volumes: VolumeNeeds;
  /** Undefined if the group asks for no devices. */
  readonly devices: DeviceNeeds | undefined;
  /** The ports that the group needs on every node. */
  readonly staticPorts: ReadonlySet<number>;
  readonly spreads: Spreads;
  /**
   * Whether an even spread is enforced: only nodes whose attribute value has the fewest allocations compete. With
   * scores alone, a well-packed node would outweigh the spread. Jobs with affinities or further spreads ask for a
   * trade-off, so scores alone decide for them.
   */
  readonly isKeptEven: boolean;
  /** Whether all nodes of a computed class can run the group if one of them can. */
  readonly isDecidedByClass: boolean;
  readonly ignoresMemoryMax: boolean;
  readonly #context: FitContext;
  readonly #distinct: "job" | "group" | undefined;
  readonly #properties: DistinctProperties;
  readonly #affinities: Affinities;
  /** The same as `devices`, but undefined if they have no affinities. */
  readonly #scoredDevices: DeviceNeeds | undefined;
  readonly #lists: ScoreLists;
  readonly #free: FreeShares = { cpu: 0, memory: 0 };
  #earlierProperties: EarlierProperties | undefined;

  /**
   * `nameIndex` is the number of the instance, which may determine its volumes. `previous` is the `Fit` that has just
   * placed other instances of the same version of the group. Its counts are reused, because counting again for each
   * instance would take quadratic time.
   */
  constructor(job: Job, group: TaskGroup, context: FitContext, nameIndex?: number, previous?: Fit) {
    this.ask = askOf(job.namespace, group, nameIndex);
    this.volumes = new VolumeNeeds(context.store, job, group, nameIndex);
    this.staticPorts = new Set(group.networks?.[0]?.reservedPorts?.map(({ value }) => value));
    this.feasibility = new Feasibility(job, group, context.search);
    this.devices = this.feasibility.devices;
    this.#scoredDevices = this.devices?.hasAffinities ? this.devices : undefined;
    this.isDecidedByClass = !this.feasibility.escapesClass && this.volumes.isEmpty;
    this.ignoresMemoryMax = isMemoryMaxDenied(context.store, job, group);
    this.#context = context;
    this.#lists = new ScoreLists(context.algorithm);
    this.#distinct = distinctHosts(job, group);
    const { store, collisions, jobNodes, search } = context;
    this.#earlierProperties = previous && previous.#earlierProperties;
    this.#properties = previous
      ? previous.#properties
      : new DistinctProperties(job, group, store, { job: jobNodes, group: collisions });
    this.#affinities = new Affinities(job, group, store, search);
    this.spreads = previous?.spreads ?? new Spreads(job, group, store, collisions);
    this.isKeptEven = this.spreads.isEven && this.#affinities.isEmpty && !this.#scoredDevices;
  }

  get earlierProperties(): EarlierProperties {
    const { store, collisions, jobNodes } = this.#context;
    return (this.#earlierProperties ??= new EarlierProperties(store, { job: jobNodes, group: collisions }));
  }

  /** Whether each placement changes the scores of other nodes too. */
  get hasSpreads(): boolean {
    return !this.spreads.isEmpty;
  }

  refuse(slot: number): Refusal | undefined {
    const node = this.#nodeAt(slot);
    if (!node) return GONE;
    const filtered = this.feasibility.refuse(node) ?? this.volumes.refuse(node) ?? this.refuseHost(slot);
    return filtered === undefined ? this.refuseNow(slot) : { kind: "filtered", reason: filtered };
  }

  /**
   * Like `refuse`, but for a node that is known to be able to run the group. It checks only the conditions that
   * placements can change.
   */
  refuseAgain(slot: number): Refusal | undefined {
    const distinct = this.refuseHost(slot);
    return distinct === undefined ? this.refuseNow(slot) : { kind: "filtered", reason: distinct };
  }

  /** Checks only `distinct_property` constraints and whether the node has enough free resources. */
  refuseNow(slot: number): Refusal | undefined {
    const node = this.#nodeAt(slot);
    if (node === undefined) return GONE;
    const filtered = this.refuseProperty(node);
    if (filtered !== undefined) return { kind: "filtered", reason: filtered };
    const reason = this.#shortageOn(node, slot, this.#context.changes);
    return reason === undefined ? undefined : { kind: "exhausted", reason };
  }

  /** Returns the reason why `distinct_hosts` forbids another allocation on the node, if it does. */
  refuseHost(slot: number): string | undefined {
    if (this.#distinct === undefined) return undefined;
    const { collisions, jobNodes } = this.#context;
    const isTaken = (collisions.get(slot) ?? 0) > 0 || (this.#distinct === "job" && jobNodes.has(slot));
    return isTaken ? "distinct_hosts" : undefined;
  }

  /** Returns the reason why `distinct_property` forbids another allocation on the node, if it does. */
  refuseProperty(node: Node): string | undefined {
    return this.#properties.isEmpty ? undefined : this.#properties.refuse(node);
  }

  /** Whether the node would have room and ports after `changes`, which include those of the plan. */
  fitsInto(slot: number, changes: UsageChanges): boolean {
    const node = this.#nodeAt(slot);
    return node !== undefined && !this.#shortageOn(node, slot, changes) && this.hasPorts(slot, changes);
  }

  #shortageOn(node: Node, slot: number, changes: UsageChanges): string | undefined {
    const shortage =
      csiShortage(this.#context.store, changes, slot, this.ask.usage) ?? shortageOn(this.ask, node, slot, changes);
    if (shortage !== undefined || this.devices === undefined) return shortage;
    return this.devices.fits(node, freeAfter(changes, slot)) ? undefined : this.devices.dimension;
  }

  hasPorts(slot: number, changes: UsageChanges): boolean {
    return this.#nodeAt(slot) !== undefined && assignPorts(changes, slot, this.ask.group, this.#portSeed(slot)).ok;
  }

  /**
   * Reserves ports and resources for an allocation on the node. Returns a refusal if a port, core or device is taken.
   */
  give(slot: number): Given | Refusal {
    const { changes, collisions, jobNodes } = this.#context;
    const node = this.#nodeAt(slot) as Node;
    const ports = assignPorts(changes, slot, this.ask.group, this.#portSeed(slot));
    if (!ports.ok) return { kind: "exhausted", reason: ports.dimension };
    const cores = assignCores(node, this.ask.cores, (core) => changes.isCoreTaken(slot, core));
    if (!cores) return { kind: "exhausted", reason: "cores" };
    const devices = this.devices ? this.devices.assign(node, freeAfter(changes, slot)) : null;
    if (devices === undefined) return { kind: "exhausted", reason: (this.devices as DeviceNeeds).dimension };
    const known = ports.ports.length === 0 ? this.ask.usage : withPorts(this.ask.usage, ports.ports);
    const usage = withDevices(withCores(known, cores), devices);
    changes.take(slot, usage);
    collisions.set(slot, (collisions.get(slot) ?? 0) + 1);
    jobNodes.set(slot, (jobNodes.get(slot) ?? 0) + 1);
    this.#properties.add(node);
    this.#earlierProperties?.add(node, 1);
    this.spreads.add(slot);
    return { shared: ports.shared, cores, devices, usage };
  }

  /** Tells the `distinct` constraints that an existing allocation of the group leaves a node (-1), or stays after all (1). */
  count(slot: number, change: 1 | -1): void {
    for (const counts of [this.#context.collisions, this.#context.jobNodes]) {
      const count = (counts.get(slot) ?? 0) + change;
      if (count > 0) counts.set(slot, count);
      else counts.delete(slot);
    }
    const node = this.#nodeAt(slot);
    if (!node) return;
    this.#properties.add(node, change);
    this.#earlierProperties?.add(node, change);
  }

  /**
   * Returns a fast, approximate score to order nodes by, without the boost of spreads. Nodes in `penalties` score
   * lower.
   */
  rank(slot: number, penalties = noPenalties): number {
    const { cpu, memory } = this.#freeShares(slot);
    const packing = rankFit(cpu, memory, this.#context.algorithm);
    const terms = this.termsAt(slot, penalties);
    return terms === 1 ? packing : this.#withOtherTerms(packing, slot, penalties) / terms;
  }

  #withOtherTerms(packing: number, slot: number, penalties: ReadonlySet<number>): number {
    let sum = packing + this.#antiAffinity(slot);
    if (penalties.has(slot)) sum += PENALTY;
    if (!this.#affinities.isEmpty) sum += this.#affinities.scoreAt(slot);
    return sum + (this.#deviceScore(slot) ?? 0);
  }

  #deviceScore(slot: number): number | undefined {
    const node = this.#scoredDevices && this.#nodeAt(slot);
    return node && this.#scoredDevices?.score(node, freeAfter(this.#context.changes, slot));
  }

  /** Returns the score of `rank` with the boost of spreads. */
  rankWithBoost(slot: number, penalties: ReadonlySet<number>): number {
    return withBoost(this.rank(slot, penalties), this.termsAt(slot, penalties), this.spreads.boostAt(slot));
  }

  /** Returns the number of terms that `rank` averages. */
  termsAt(slot: number, penalties = noPenalties): number {
    const { collisions } = this.#context;
    let terms = this.#affinities.isEmpty ? 1 : 2;
    if (this.#scoredDevices) terms++;
    if (collisions.size > 0 && collisions.has(slot)) terms++;
    if (penalties.size > 0 && penalties.has(slot)) terms++;
    return terms;
  }

  /** Returns the exact scores, which are reported to users. */
  scores(slot: number, penalties = noPenalties): NodeScores {
    const { cpu, memory } = this.#freeShares(slot);
    const scores = this.#lists.of({
      freeCpu: cpu,
      freeMemory: memory,
      antiAffinity: this.#antiAffinity(slot),
      hasPenalty: penalties.size > 0 && penalties.has(slot),
      affinity: this.#affinities.isEmpty ? undefined : this.#affinities.scoreAt(slot),
      devices: this.#deviceScore(slot),
      boost: this.spreads.boostAt(slot),
    });
    return { node: slot, scores };
  }

  /** Returns the resources that an allocation would use on the node. */
  usageOn(slot: number): Usage {
    const node = this.ask.cores.length === 0 ? undefined : this.#nodeAt(slot);
    return node ? usageOn(this.ask, node) : this.ask.usage;
  }

  #nodeAt(slot: number): Node | undefined {
    return this.#context.store.nodes.at(slot);
  }

  #antiAffinity(slot: number): number {
    const count = this.#context.collisions.get(slot) ?? 0;
    return count === 0 ? 0 : -(count + 1) / Math.max(1, this.ask.group.count);
  }

  /** Returns the shares of CPU and memory that would stay free on the node. The next call overwrites the result. */
  #freeShares(slot: number): Readonly<FreeShares> {
    this.#context.changes.measureFree(slot, this.usageOn(slot), this.#free);
    return this.#free;
  }

  #portSeed(slot: number): number {
    const { seed, collisions } = this.#context;
    return (Math.imul(seed ^ slot, 0x9e3779b1) >>> 2) + (collisions.get(slot) ?? 0);
  }
}

/**
 * Copies a usage with other ports. Most usages have no volumes and are copied field by field, which is several times as
 * fast as `...usage`.
 */
function withPorts(usage: Usage, ports: Usage["ports"]): Usage {
  const { cpuMhz, memoryMib, diskMib } = usage;
  return usage.volumes ? { ...usage, ports } : { cpuMhz, memoryMib, diskMib, ports };
}
