/**
 * Runs one slice of background work in each turn of the event loop. Four kinds of work limit the length of their own
 * slices (scheduling, applying log entries, pushing allocations to nodes, and processing the nodes' reports), but a
 * request would have to wait for all four if they shared a turn. Each of them queues only its next slice, so the queue
 * stays short.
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
