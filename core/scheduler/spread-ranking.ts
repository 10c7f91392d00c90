import type { Fit } from "./fit.ts";
import { ScoreHeap } from "./score-heap.ts";
import { type Combination, withBoost } from "./spread.ts";

/** Nodes that get the same boost, because they have the same values for the spread attributes. */
interface Zone {
  readonly combination: Combination;
  /** Nodes are bucketed by the number of terms in their score, because a boost weighs more in a mean of fewer terms. */
  readonly buckets: Bucket[];
  size: number;
  /** The boost with which the zone was last scored, its best node then, and the heap that contained this node. */
  boost: number;
  bestSlot: number;
  best: ScoreHeap | undefined;
}

interface Bucket {
  readonly terms: number;
  readonly heap: ScoreHeap;
}

/**
 * Orders nodes for jobs with spreads. Each placement changes the boosts of many nodes, but all nodes with the same
 * attribute values have the same boost. Such nodes form a zone, and are kept in heaps whose order does not depend on
 * the boost. The cost of a placement therefore grows with the number of value combinations, not of nodes. The class has
 * the same methods as `ScoreHeap`.
 */
export class SpreadRanking {
  readonly #fit: Fit;
  readonly #seed: number;
  readonly #zones: Zone[] = [];
  readonly #byCombination: (Zone | undefined)[] = [];
  /**
   * A heap of the competing zones (as positions in `#zones`), ordered by the scores of their best nodes. The heap is
   * emptied when its order is outdated.
   */
  readonly #leaders: ScoreHeap;
  /** The number of allocations of the group, and of each competing zone, when the leaders were ordered. */
  #allocations = 0;
  #fewest = 0;
  #size = 0;
  #orderings = 0;

  constructor(fit: Fit, seed: number) {
    this.#fit = fit;
    this.#seed = seed;
    this.#leaders = new ScoreHeap(seed);
  }

  get size(): number {
    return this.#size;
  }

  /** Counts how often the zones were ordered. The boosts of the competing nodes change only when this count does. */
  get orderings(): number {
    return this.#orderings;
  }

  /** `score` does not include the boost. */
  add(slot: number, score: number): void {
    const zone = this.#zoneOf(slot);
    this.#heapFor(zone, slot).add(slot, score);
    this.#leaders.clear();
    zone.size++;
    this.#size++;
  }

  bestSlot(): number {
    return this.#bestZone().bestSlot;
  }

  /** Returns the score of the best slot, including its boost. */
  bestScore(): number {
    return this.#orderedLeaders().bestScore();
  }

  rescoreBest(score: number): void {
    const zone = this.#bestZone();
    const slot = zone.bestSlot;
    bestHeap(zone).dropBest();
    this.#heapFor(zone, slot).add(slot, score);
    this.#bestChanged(zone);
  }

  dropBest(): void {
    const zone = this.#bestZone();
    bestHeap(zone).dropBest();
    zone.size--;
    this.#size--;
    this.#bestChanged(zone);
  }

  /** Returns the best node of each leading zone, best first, or the best nodes of the only zone that competes. */
  top(count: number): number[] {
    const leaders = this.#orderedLeaders();
    if (leaders.size === 1) return bestHeap(this.#bestZone()).top(count);
    const found = leaders.top(count);
    for (let at = 0; at < found.length; at++) found[at] = (this.#zones[found[at] as number] as Zone).bestSlot;
    return found;
  }

  #bestZone(): Zone {
    return this.#zones[this.#orderedLeaders().bestSlot()] as Zone;
  }

  /**
   * Updates the leaders after the best zone has changed. In an even spread, all competing zones have the same boost,
   * which usually does not change until each has had its turn, so their order can be kept.
   */
  #bestChanged(zone: Zone): void {
    const { spreads, isKeptEven } = this.#fit;
    const leaders = this.#leaders;
    if (zone.size === 0 || this.#countOf(zone) > this.#fewest) leaders.dropBest();
    else leaders.rescoreBest(this.#score(zone));
    if (leaders.size === 0 || spreads.allocations === this.#allocations) return;
    const next = this.#bestZone();
    if (!isKeptEven || spreads.boostOf(next.combination) !== next.boost) leaders.clear();
  }

  #orderedLeaders(): ScoreHeap {
    if (this.#leaders.size === 0) this.#order();
    return this.#leaders;
  }

  #order(): void {
    this.#orderings++;
    this.#allocations = this.#fit.spreads.allocations;
    this.#fewest = Number.POSITIVE_INFINITY;
    this.#zones.forEach((zone, position) => {
      const count = this.#countOf(zone);
      if (zone.size === 0 || count > this.#fewest) return;
      if (count < this.#fewest) this.#leaders.clear();
      this.#fewest = count;
      this.#leaders.add(position, this.#score(zone));
    });
  }

  /**
   * Returns the allocation count of a zone if the spread is kept even, and otherwise 0. Only the zones with the lowest
   * result compete.
   */
  #countOf({ combination }: Zone): number {
    return this.#fit.isKeptEven ? this.#fit.spreads.countOf(combination) : 0;
  }

  /** Finds the best node of a zone, and returns its score with the boost. */
  #score(zone: Zone): number {
    let best = Number.NEGATIVE_INFINITY;
    zone.boost = this.#fit.spreads.boostOf(zone.combination);
    for (const { heap, terms } of zone.buckets) {
      if (heap.size === 0) continue;
      const score = withBoost(heap.bestScore(), terms, zone.boost);
      if (score < best) continue;
      best = score;
      zone.best = heap;
      zone.bestSlot = heap.bestSlot();
    }
    return best;
  }

  #zoneOf(slot: number): Zone {
    const combination = this.#fit.spreads.combinationAt(slot);
    const known = this.#byCombination[combination.number];
    if (known) return known;
    const zone: Zone = { combination, buckets: [], size: 0, boost: 0, bestSlot: 0, best: undefined };
    this.#byCombination[combination.number] = zone;
    this.#zones.push(zone);
    return zone;
  }

  #heapFor({ buckets }: Zone, slot: number): ScoreHeap {
    const terms = this.#fit.termsAt(slot);
    for (const bucket of buckets) if (bucket.terms === terms) return bucket.heap;
    const heap = new ScoreHeap(this.#seed);
    buckets.push({ terms, heap });
    return heap;
  }
}

function bestHeap({ best }: Zone): ScoreHeap {
  return best as ScoreHeap;
}
