import type { AllocMetric } from "#core/model";
import type { NodeScores, Store } from "#core/store";
import { type Fit, type Given, noPenalties, type Refusal } from "./fit.ts";
import { NodeTally } from "./node-tally.ts";
import { ScoreHeap } from "./score-heap.ts";
import { SpreadRanking } from "./spread-ranking.ts";

const TOP_SCORES = 5;
/** The number of nodes that one step checks. That takes about a millisecond if every node has a class of its own. */
const NODES_PER_STEP = 200;

/** A node that was chosen for an allocation, with the ports and resources that were reserved on it. */
export interface Found extends Given {
  readonly node: number;
  /** The best nodes for the allocation. The chosen one is first. */
  readonly scores: readonly NodeScores[];
}

/**
 * Places the allocations of one group. It scores all candidates once, and then takes the best node for each allocation.
 */
export class Placer {
  readonly #fit: Fit;
  readonly #tally: NodeTally;
  readonly #heap: ScoreHeap | SpreadRanking;
  readonly #exhausted: number[] = [];
  /** Caches the scores that the latest placement reported, because the next one reports mostly the same runners-up. */
  #reported: readonly NodeScores[] = [];
  #reportedOrdering = 0;

  constructor(store: Store, fit: Fit, pool: string, seed: number) {
    this.#fit = fit;
    this.#tally = new NodeTally(store, fit, pool);
    this.#heap = fit.hasSpreads ? new SpreadRanking(fit, seed) : new ScoreHeap(seed);
  }

  /** Checks and scores the nodes among which `place` chooses. */
  *consider(candidates: readonly number[]): Generator<undefined, void, undefined> {
    for (let at = 0; at < candidates.length; at += NODES_PER_STEP) {
      yield;
      this.#considerAll(candidates, at, Math.min(candidates.length, at + NODES_PER_STEP));
    }
  }

  /** Returns the reasons for refusing nodes so far. */
  metric(): AllocMetric {
    return this.#tally.metric();
  }

  /** The nodes that could run the group if they had more room. */
  get exhausted(): readonly number[] {
    return this.#exhausted;
  }

  /**
   * Chooses the node for the next allocation. Returns undefined if no node can take another allocation. Nodes in
   * `penalties` get a lower score, and are chosen only if the others are still worse or are full. If all nodes have a
   * penalty, only the first one in `penalties` keeps it.
   */
  place(penalties = noPenalties): Found | undefined {
    if (penalties.size === 0) return this.#placeOnBest(penalties);
    const aside = this.#setAside(penalties);
    const [best] = aside;
    const areAllAside = this.#heap.size === 0;
    const isStillBest =
      best !== undefined && !areAllAside && this.#fit.rankWithBoost(best, penalties) > this.#heap.bestScore();
    const found = areAllAside || isStillBest ? undefined : this.#placeOnBest(penalties);
    for (const slot of aside) this.#heap.add(slot, this.#fit.rank(slot));
    if (areAllAside && aside.length > 1) return this.place(new Set([...penalties].slice(0, 1)));
    return found ?? this.#placeOnBest(penalties);
  }

  /** Removes nodes with a penalty from the top of the heap until the top node has none. Returns the removed nodes. */
  #setAside(penalties: ReadonlySet<number>): number[] {
    const aside: number[] = [];
    while (this.#heap.size > 0 && penalties.has(this.#heap.bestSlot())) {
      aside.push(this.#heap.bestSlot());
      this.#heap.dropBest();
    }
    return aside;
  }

  #placeOnBest(penalties: ReadonlySet<number>): Found | undefined {
    while (this.#heap.size > 0) {
      const node = this.#heap.bestSlot();
      // The node may have been removed or filled since it was scored, or a `distinct_property` constraint may rule
      // it out by now.
      const refusal = this.#fit.refuseNow(node);
      if (refusal) {
        this.#drop(node, refusal);
        continue;
      }
      this.#forgetOutdatedScores();
      const scores = this.#heap.top(TOP_SCORES).map((slot) => this.#scoresOf(slot, penalties));
      const given = this.#fit.give(node);
      if ("kind" in given) {
        this.#drop(node, given);
        continue;
      }
      this.#reported = penalties.size === 0 ? scores : [];
      this.#lookAgain(node);
      return { shared: given.shared, cores: given.cores, devices: given.devices, usage: given.usage, node, scores };
    }
    return undefined;
  }

  #forgetOutdatedScores(): void {
    if (!(this.#heap instanceof SpreadRanking) || this.#heap.orderings === this.#reportedOrdering) return;
    this.#reportedOrdering = this.#heap.orderings;
    this.#reported = [];
  }

  #scoresOf(slot: number, penalties: ReadonlySet<number>): NodeScores {
    if (penalties.size > 0) return this.#fit.scores(slot, penalties);
    for (let at = 1; at < this.#reported.length; at++) {
      const known = this.#reported[at] as NodeScores;
      if (known.node === slot) return known;
    }
    return this.#fit.scores(slot);
  }

  #considerAll(slots: readonly number[], begin: number, end: number): void {
    for (let at = begin; at < end; at++) {
      const slot = slots[at] as number;
      const refusal = this.#tally.check(slot);
      if (refusal) this.#refused(slot, refusal);
      else this.#heap.add(slot, this.#fit.rank(slot));
    }
  }

  /**
   * Scores the chosen node again, because it may now be full or no longer the best. The scores of the other nodes have
   * not changed.
   */
  #lookAgain(slot: number): void {
    const refusal = this.#fit.refuseAgain(slot);
    if (refusal) this.#drop(slot, refusal);
    else this.#heap.rescoreBest(this.#fit.rank(slot));
  }

  #drop(slot: number, refusal: Refusal): void {
    this.#refused(slot, refusal);
    this.#heap.dropBest();
  }

  #refused(slot: number, refusal: Refusal): void {
    if (refusal.kind === "exhausted") this.#exhausted.push(slot);
    this.#tally.refused(slot, refusal);
  }
}
