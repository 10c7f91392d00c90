/**
 * Runs one slice of background work in each turn of the event loop. There are five kinds of such work: scheduling,
 * applying log entries, pushing allocations to nodes, processing the nodes' reports, and building long lists. Each keeps
 * its own slices short, but if all five ran in the same turn, a request would have to wait for all of them. The queue
 * stays short, because each kind queues only its next slice.
 */
export class SliceQueue {
  readonly #nextTurn: (run: () => void) => void;
  readonly #waiting: (() => void)[] = [];

  constructor(nextTurn: (run: () => void) => void) {
    this.#nextTurn = nextTurn;
  }

  readonly add = (slice: () => void): void => {
    if (this.#waiting.push(slice) === 1) this.#nextTurn(this.#runFirst);
  };

  readonly #runFirst = (): void => {
    const first = this.#waiting.shift();
    if (this.#waiting.length > 0) this.#nextTurn(this.#runFirst);
    first?.();
  };
}
