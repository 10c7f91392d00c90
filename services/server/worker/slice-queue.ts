/**
 * Runs one slice of background work in each turn of the event loop. Such work includes scheduling, applying log
 * entries, exchanging allocations with nodes, building long lists, saving backups and searching for garbage. Each kind
 * keeps its own slices short, but if all ran in the same turn, a request would have to wait for all of them. The queue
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
