import { assert, slicesWithin } from "#core/base";
import { AllocListStub, type Job } from "#core/model";
import { type GroupVersion, type NodeScores, readAllocationStub, type Store, type UsageChanges } from "#core/store";
import { encodeBinary } from "#core/wire";
import type { DeviceNeeds } from "./devices.ts";
import { type Fit, type Given, noPenalties } from "./fit.ts";
import { ScoreHeap } from "./score-heap.ts";
import { chooseVictims, type Victim, type VictimContext } from "./victims.ts";

/**
 * An evaluation describes at most this many of the allocations that it evicts, because it must fit into a log entry.
 */
const DESCRIBED_MAX = 20;
const DESCRIPTION_BYTES_MAX = 128 * 1024;
/**
 * A dry run describes at most this many evicted allocations, without their task states. The limit is higher because a
 * dry run is not stored.
 */
const ANNOUNCED_MAX = 500;
const NODES_PER_STEP = 200;

/** A score bonus for nodes that need no further evictions, which makes them rank first. */
const FREE_BONUS = 1000;

/** A placement that was made possible by evicting the allocations in `preempted`. */
export interface EvictingPlace extends Given {
  readonly node: number;
  readonly scores: readonly NodeScores[];
  readonly preempted: readonly number[];
}

/** The allocations that an evaluation evicts to make room for more important ones. */
export class Preemptions {
  readonly #store: Store;
  readonly #job: Job;
  readonly #priorityMax: number;
  readonly #changes: UsageChanges;
  readonly #evicted = new Set<number>();
  /** The number of allocations that were evicted for each group of the job. */
  readonly #counts = new Map<string, number>();
  /** The number of allocations that have been evicted from each group of other jobs. */
  readonly #crowds = new Map<GroupVersion, number>();

  /** Only allocations whose priority is at most `priorityMax` are evicted. `changes` are those of the plan. */
  constructor(store: Store, job: Job, priorityMax: number, changes: UsageChanges) {
    this.#store = store;
    this.#job = job;
    this.#priorityMax = priorityMax;
    this.#changes = changes;
  }

  get #context(): VictimContext {
    return {
      store: this.#store,
      job: this.#job,
      priorityMax: this.#priorityMax,
      changes: this.#changes,
      isEvicted: (slot) => this.#evicted.has(slot),
      crowds: this.#crowds,
    };
  }

  countFor(group: string): number {
    return this.#counts.get(group) ?? 0;
  }

  /** Describes the evicted allocations as they are before the plan. */
  describe(isDryRun: boolean): AllocListStub[] | null {
    if (this.#evicted.size === 0) return null;
    const read = (slot: number, taskStates: boolean): AllocListStub =>
      readAllocationStub(this.#store, slot, { resources: false, taskStates });
    if (isDryRun) return [...this.#evicted].slice(0, ANNOUNCED_MAX).map((slot) => read(slot, false));
    const all = [...this.#evicted].slice(0, DESCRIBED_MAX).map((slot) => read(slot, true));
    const [first] = slicesWithin(all, (each) => encodeBinary(AllocListStub, each).length, DESCRIPTION_BYTES_MAX);
    return [...(first ?? [])];
  }

  /**
   * Estimates how good the node would be after evictions. Returns undefined if not even evicting all less important
   * allocations would make enough room. This looks only at sums, so it is fast for nodes with many allocations.
   */
  estimate(node: number, fit: Fit): number | undefined {
    const missing = this.#changes.shortage(node, fit.usageOn(node));
    const forRoom = this.#store.nodes.prioritySumsAt(node).enoughAt(this.#priorityMax, missing);
    const forDevices = fit.devices ? this.#enoughDevicesAt(node, fit.devices) : 0;
    if (forRoom === undefined || forDevices === undefined) return undefined;
    const highest = Math.max(forRoom, forDevices);
    // Earlier evictions may have made more room than was needed.
    if (highest === 0 && fit.fitsInto(node, this.#changes)) return FREE_BONUS + fit.rankWithBoost(node, noPenalties);
    const terms = fit.termsAt(node) + (fit.hasSpreads ? 1 : 0);
    return (fit.rankWithBoost(node, noPenalties) * terms + preemptionScore(highest, highest)) / (terms + 1);
  }

  /** Returns the lowest priority up to which evictions would free enough devices, or 0 if enough are free. */
  #enoughDevicesAt(slot: number, devices: DeviceNeeds): number | undefined {
    const [node, held] = [this.#store.nodes.at(slot), this.#store.nodes.heldDevicesAt(slot)];
    if (!node) return undefined;
    const isFreeAt = (priority: number, instance: string): boolean =>
      !this.#changes.isDeviceTaken(slot, instance) ||
      (!this.#changes.isClaimed(slot, instance) && (held?.get(instance) ?? 0) <= priority);
    return [0, ...new Set(held?.values())]
      .filter((priority) => priority <= this.#priorityMax)
      .sort((one, other) => one - other)
      .find((priority) => devices.fits(node, (instance) => isFreeAt(priority, instance)));
  }

  /** Places an allocation on this node, and evicts what is in its way. Returns undefined if that is not possible. */
  placeOn(node: number, fit: Fit): EvictingPlace | undefined {
    if (this.estimate(node, fit) === undefined) return undefined;
    const victims = chooseVictims(this.#context, node, fit);
    if (!victims) return undefined;
    const scores = [scoresWith(fit, node, victims)];
    for (const victim of victims) this.#evict(node, victim, fit.ask.group.name);
    const given = fit.give(node);
    assert(!("kind" in given), "the evictions make room");
    return { ...given, node, scores, preempted: victims.map(({ slot }) => slot) };
  }

  #evict(node: number, { slot, usage, version }: Victim, group: string): void {
    this.#changes.free(node, usage);
    this.#evicted.add(slot);
    this.#counts.set(group, this.countFor(group) + 1);
    this.#crowds.set(version, (this.#crowds.get(version) ?? 0) + 1);
  }
}

/** Places the allocations of a group that found no free room, by evicting others. */
export class EvictingPlacer {
  readonly #preemptions: Preemptions;
  readonly #fit: Fit;
  readonly #heap: ScoreHeap;

  private constructor(preemptions: Preemptions, fit: Fit, heap: ScoreHeap) {
    this.#preemptions = preemptions;
    this.#fit = fit;
    this.#heap = heap;
  }

  /** Orders the nodes that lack room. A region can have many of them, so this is done in steps. */
  static *begin(
    preemptions: Preemptions,
    fit: Fit,
    nodes: readonly number[],
    seed: number,
  ): Generator<undefined, EvictingPlacer, undefined> {
    const heap = new ScoreHeap(seed);
    for (const [at, node] of nodes.entries()) {
      if (at % NODES_PER_STEP === 0) yield;
      const score = preemptions.estimate(node, fit);
      if (score !== undefined) heap.add(node, score);
    }
    return new EvictingPlacer(preemptions, fit, heap);
  }

  /**
   * Places one allocation on the best node where that is possible. Nodes in `penalties` are chosen only if no other is
   * left. It yields before each node that it examines in detail.
   */
  *place(penalties: ReadonlySet<number>): Generator<undefined, EvictingPlace | undefined, undefined> {
    const aside: number[] = [];
    let found: EvictingPlace | undefined;
    while (!found && this.#heap.size > 0) {
      const node = this.#heap.bestSlot();
      if (penalties.has(node)) {
        aside.push(node);
        this.#heap.dropBest();
        continue;
      }
      yield;
      found = this.#placeOnBest();
    }
    for (const node of aside) this.#heap.add(node, this.#preemptions.estimate(node, this.#fit) ?? 0);
    return found ?? (aside.length > 0 ? yield* this.place(noPenalties) : undefined);
  }

  #placeOnBest(): EvictingPlace | undefined {
    const node = this.#heap.bestSlot();
    const found = this.#preemptions.placeOn(node, this.#fit);
    const score = found && this.#preemptions.estimate(node, this.#fit);
    if (score === undefined) this.#heap.dropBest();
    else this.#heap.rescoreBest(score);
    return found;
  }
}

/** Returns the scores of a node. As in Nomad, the evicted allocations still count as resources in use. */
function scoresWith(fit: Fit, node: number, victims: readonly Victim[]): NodeScores {
  const { scores } = fit.scores(node);
  if (victims.length === 0) return { node, scores };
  const highest = victims.reduce((most, { priority }) => Math.max(most, priority), 0);
  const sum = victims.reduce((total, { priority }) => total + priority, 0);
  return { node, scores: [...scores, ["preemption", preemptionScore(highest, sum)]] };
}

/**
 * Scores an eviction by the highest priority of its victims and by the sum of their priorities. The score is close to 1
 * for a few victims with low priorities, and falls slowly as either value grows.
 */
function preemptionScore(highest: number, sum: number): number {
  return 1 / (1 + Math.exp(0.0048 * (highest + sum / Math.max(1, highest) - 2048)));
}
