/** The metric of an allocation reports the scores of this many nodes. */
const LENGTH = 5;

/** Keeps the five best of the numbers that it is offered, best first. One list is used again for all placements. */
export class Shortlist {
  readonly #items = new Int32Array(LENGTH);
  readonly #scores = new Float64Array(LENGTH);
  readonly #ties = new Int32Array(LENGTH);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  at(position: number): number {
    return this.#items[position] as number;
  }

  get isFull(): boolean {
    return this.#size === LENGTH;
  }

  /** Replaces each item by another number, in the same order. */
  translate(replacementOf: (item: number) => number): void {
    for (let at = 0; at < this.#size; at++) this.#items[at] = replacementOf(this.at(at));
  }

  clear(): void {
    this.#size = 0;
  }

  /** Returns false if five others are better. Between equal scores, the lower `tie` wins. */
  offer(item: number, score: number, tie: number): boolean {
    if (this.isFull && !this.#isWorse(LENGTH - 1, score, tie)) return false;
    let at = this.isFull ? LENGTH - 1 : this.#size++;
    for (; at > 0 && this.#isWorse(at - 1, score, tie); at--)
      this.#put(at, this.at(at - 1), this.#scores[at - 1] as number, this.#ties[at - 1] as number);
    this.#put(at, item, score, tie);
    return true;
  }

  #isWorse(at: number, score: number, tie: number): boolean {
    const own = this.#scores[at] as number;
    return own === score ? (this.#ties[at] as number) > tie : own < score;
  }

  #put(at: number, item: number, score: number, tie: number): void {
    this.#items[at] = item;
    this.#scores[at] = score;
    this.#ties[at] = tie;
  }
}
