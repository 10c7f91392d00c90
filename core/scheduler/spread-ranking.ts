import type { Fit } from "./fit.ts";
import { ScoreHeap } from "./score-heap.ts";
import { Shortlist } from "./shortlist.ts";
import { type Combination, withBoost } from "./spread.ts";

/** Nodes that get the same boost, and in whose scores it has the same weight. */
interface Bucket {
  readonly combination: Combination;
  /** The number of values, apart from the boost, whose mean is the score of each node. */
  readonly terms: number;
  readonly heap: ScoreHeap;
}

/**
 * Orders nodes for jobs with spreads. Each placement changes the boosts of many nodes, but all nodes with the same
 * attribute values have the same boost. They are in one heap, whose order the boost does not change. So a placement
 * costs as much as there are combinations of values, however many nodes there are. It has the same methods as
 * `ScoreHeap`.
 */
export class SpreadRanking {
  readonly #fit: Fit;
  readonly #seed: number;
  readonly #buckets: Bucket[] = [];
  readonly #byCombination = new Map<Combination, Bucket[]>();
  /** The positions of the buckets with the best nodes. The list is emptied when the ranking changes. */
  readonly #leaders = new Shortlist();
  #size = 0;

  constructor(fit: Fit, seed: number) {
    this.#fit = fit;
    this.#seed = seed;
  }

  get size(): number {
    return this.#size;
  }

  /** `score` does not include the boost. */
  add(slot: number, score: number): void {
    this.#bucketOf(slot).heap.add(slot, score);
    this.#leaders.clear();
    this.#size++;
  }

  bestSlot(): number {
    return this.#leader(0).heap.bestSlot();
  }

  /** Returns the score of the best slot, including its boost. */
  bestScore(): number {
    return this.#findLeaders().bestScore();
  }

  rescoreBest(score: number): void {
    const slot = this.bestSlot();
    this.dropBest();
    this.add(slot, score);
  }

  dropBest(): void {
    this.#leader(0).heap.dropBest();
    this.#leaders.clear();
    this.#size--;
  }

  nominate(list: Shortlist): void {
    for (let at = 0; at < this.#findLeaders().size; at++) {
      const { heap, terms, combination } = this.#leader(at);
      heap.nominate(list, terms, this.#fit.spreads.boostOf(combination));
    }
  }

  #leader(position: number): Bucket {
    return this.#buckets[this.#findLeaders().at(position)] as Bucket;
  }

  #findLeaders(): Shortlist {
    const leaders = this.#leaders;
    if (leaders.size > 0) return leaders;
    const { spreads, isKeptEven } = this.#fit;
    let fewest = Number.POSITIVE_INFINITY;
    for (let at = 0; at < this.#buckets.length; at++) {
      const { heap, terms, combination } = this.#buckets[at] as Bucket;
      const count = isKeptEven ? spreads.countOf(combination) : 0;
      if (count > fewest || heap.size === 0) continue;
      if (count < fewest) leaders.clear();
      fewest = count;
      leaders.offer(at, withBoost(heap.bestScore(), terms, spreads.boostOf(combination)), heap.bestTie());
    }
    return leaders;
  }

  #bucketOf(slot: number): Bucket {
    const combination = this.#fit.spreads.combinationAt(slot);
    const terms = this.#fit.termsAt(slot);
    const known = this.#byCombination.get(combination) ?? [];
    for (const bucket of known) if (bucket.terms === terms) return bucket;
    const bucket = { combination, terms, heap: new ScoreHeap(this.#seed) };
    this.#byCombination.set(combination, [...known, bucket]);
    this.#buckets.push(bucket);
    return bucket;
  }
}
