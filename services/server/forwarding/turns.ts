const CALLERS_PER_TURN = 64;

/**
 * Limits the number of callers that are served in one turn of the event loop. Serving thousands at once would delay
 * Raft's messages long enough to cause an election. The queue is bounded by the limits on connections and streams.
 */
export class Turns {
  readonly #nextTurn: (run: () => void) => void;
  readonly #waiting: (() => void)[] = [];
  #begun = 0;

  constructor(nextTurn: (run: () => void) => void) {
    this.#nextTurn = nextTurn;
  }

  /** Whether a further caller would have to wait for a later turn. */
  get isFull(): boolean {
    return this.#begun === CALLERS_PER_TURN;
  }

  add(begin: () => void): void {
    if (this.isFull) return void this.#waiting.push(begin);
    if (this.#begun++ === 0) this.#nextTurn(() => this.#beginWaiting());
    begin();
  }

  #beginWaiting(): void {
    this.#begun = 0;
    for (const begin of this.#waiting.splice(0, CALLERS_PER_TURN)) this.add(begin);
  }
}
