const CALLERS_PER_TURN = 64;
/** No further work begins in a turn once this much time has been spent. */
const TURN_MS = 10;

interface TurnOptions {
  readonly countMax?: number;
  /** Measures the work up to its first `await`. Without a clock, only the count is limited. */
  readonly nowMs?: () => number;
}

/**
 * Limits the work for callers in one turn of the event loop. Serving thousands at once, or a few expensive ones, would
 * delay heartbeats long enough to cause an election or to lose a node. The users of this class must bound its queue.
 */
export class Turns {
  readonly #nextTurn: (run: () => void) => void;
  readonly #countMax: number;
  readonly #nowMs: () => number;
  readonly #waiting = new Map<string, (() => void)[]>();
  #begun = 0;
  #spentMs = 0;

  constructor(nextTurn: (run: () => void) => void, { countMax = CALLERS_PER_TURN, nowMs = () => 0 }: TurnOptions = {}) {
    this.#nextTurn = nextTurn;
    this.#countMax = countMax;
    this.#nowMs = nowMs;
  }

  /** Whether a further caller would have to wait for a later turn. */
  get isFull(): boolean {
    return this.#begun >= this.#countMax || this.#spentMs >= TURN_MS;
  }

  /** The work of one caller begins in order. Different callers alternate, so that one cannot hold up the others. */
  add(begin: () => void, caller = ""): void {
    if (!this.isFull) return this.#begin(begin);
    const queue = this.#waiting.get(caller);
    if (queue) queue.push(begin);
    else this.#waiting.set(caller, [begin]);
  }

  #begin(begin: () => void): void {
    if (this.#begun++ === 0) this.#nextTurn(() => this.#beginWaiting());
    const startMs = this.#nowMs();
    begin();
    this.#spentMs += this.#nowMs() - startMs;
  }

  #beginWaiting(): void {
    this.#begun = 0;
    this.#spentMs = 0;
    for (const [caller, queue] of this.#waiting) {
      if (this.isFull) return;
      const begin = queue.shift() as () => void;
      // This moves the caller to the end of the map, where the loop meets it again.
      this.#waiting.delete(caller);
      if (queue.length > 0) this.#waiting.set(caller, queue);
      this.#begin(begin);
    }
  }
}
