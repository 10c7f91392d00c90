/**
 * The positions that `top` still has to compare. All heaps share this list, which saves allocating an array for each
 * placement.
 */
const pending: number[] = [];

/**
 * A heap of node slots, ordered by score. Each placement takes O(log n), because only the chosen node is scored again.
 * Nodes with equal scores are ordered by a hash of slot and seed. In this way different evaluations spread over equal
 * nodes, and the same evaluation always chooses the same node.
 */
export class ScoreHeap {
  readonly #slots: number[] = [];
  readonly #scores: number[] = [];
  readonly #ties: number[] = [];
  readonly #seed: number;
  #size = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  get size(): number {
    return this.#size;
  }

  add(slot: number, score: number): void {
    const tie = mix(slot ^ this.#seed);
    let at = this.#size++;
    while (at > 0 && !this.#isBefore((at - 1) >> 1, score, tie)) {
      this.#move((at - 1) >> 1, at);
      at = (at - 1) >> 1;
    }
    this.#put(at, slot, score, tie);
  }

  bestSlot(): number {
    return this.#slots[0] as number;
  }

  bestScore(): number {
    return this.#scores[0] as number;
  }

  /** Changes the score of the best slot. */
  rescoreBest(score: number): void {
    this.#sink(this.bestSlot(), score, this.#ties[0] as number);
  }

  dropBest(): void {
    const last = --this.#size;
    this.#sink(this.#slots[last] as number, this.#scores[last] as number, this.#ties[last] as number);
  }

  /** Returns the best `count` slots, best first, without removing them. */
  top(count: number): number[] {
    // oxlint-disable-next-line no-new-array -- `Array.from` is much slower, and this runs for each placement
    const found = new Array<number>(Math.min(count, this.#size));
    let length = 1;
    pending[0] = 0;
    for (let place = 0; place < found.length; place++) {
      let best = 0;
      for (let other = 1; other < length; other++) {
        const leader = pending[best] as number;
        if (this.#isBefore(pending[other] as number, this.#scores[leader] as number, this.#ties[leader] as number))
          best = other;
      }
      const at = pending[best] as number;
      found[place] = this.#slots[at] as number;
      pending[best] = pending[--length] as number;
      if (2 * at + 1 < this.#size) pending[length++] = 2 * at + 1;
      if (2 * at + 2 < this.#size) pending[length++] = 2 * at + 2;
    }
    return found;
  }

  clear(): void {
    this.#size = 0;
  }

  #isBefore(at: number, score: number, tie: number): boolean {
    const own = this.#scores[at] as number;
    return own === score ? (this.#ties[at] as number) < tie : own > score;
  }

  /** Puts a slot in place of the best one, and moves it down to where it belongs. */
  #sink(slot: number, score: number, tie: number): void {
    let at = 0;
    for (let left = 1; left < this.#size; left = 2 * at + 1) {
      const isRightBetter =
        left + 1 < this.#size && this.#isBefore(left + 1, this.#scores[left] as number, this.#ties[left] as number);
      const child = isRightBetter ? left + 1 : left;
      if (!this.#isBefore(child, score, tie)) break;
      this.#move(child, at);
      at = child;
    }
    this.#put(at, slot, score, tie);
  }

  #move(from: number, to: number): void {
    this.#put(to, this.#slots[from] as number, this.#scores[from] as number, this.#ties[from] as number);
  }

  #put(at: number, slot: number, score: number, tie: number): void {
    this.#slots[at] = slot;
    this.#scores[at] = score;
    this.#ties[at] = tie;
  }
}

/** Mixes the bits of a number (the 32-bit finalizer of MurmurHash3, Appleby 2011). The result is a signed integer. */
function mix(value: number): number {
  let hash = value >>> 0;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16) ^ (1 << 31);
}
