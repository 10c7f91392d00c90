import { type Clock, ok, type Result } from "#core/base";

/**
 * The time that one round of synchronising with Consul may spend on one kind of request. It is short, so that new work
 * is noticed soon.
 */
const BUDGET_MS = 200;

/** A request to Consul that may be due. */
export interface Errand {
  readonly id: string;
  /** Undefined for a service of the agent itself. */
  readonly allocId: string | undefined;
  /** Returns whether a request was sent. A failure ends the work of this round. */
  readonly run: () => Promise<Result<boolean>>;
}

/**
 * Shares the time for one kind of request among allocations, one request at a time. The allocation that has waited
 * longest goes first. Within an allocation, the errand that has waited longest goes first.
 */
export class ErrandScheduler {
  readonly #clock: Clock;
  readonly #wake: () => void;
  /** The sequence number of the last request of each errand and of each allocation. */
  #turns = new Map<string | undefined, number>();
  #lastTurn = 0;

  /** `wake` asks for another round if the time has run out. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  async run(errands: readonly Errand[]): Promise<Result<unknown>> {
    const endMs = this.#clock.monotonicMs() + BUDGET_MS;
    const waiting = this.#queuesOf(errands);
    for (const queue of waiting) {
      const sent = await this.#sendOne(queue);
      if (!sent.ok) return sent;
      if (!sent.value) continue;
      if (this.#clock.monotonicMs() >= endMs) return ok(this.#wake());
      waiting.push(queue);
    }
    return ok(undefined);
  }

  /**
   * Groups the errands by allocation, with those that have waited longest first. It also forgets the turns of errands
   * and allocations that are no longer listed.
   */
  #queuesOf(errands: readonly Errand[]): Errand[][] {
    const turnOf = (key: string | undefined): number => this.#turns.get(key) ?? 0;
    this.#turns = new Map(errands.flatMap(({ id, allocId }) => [id, allocId]).map((key) => [key, turnOf(key)]));
    const queues = new Map<string | undefined, Errand[]>();
    for (const errand of errands.toSorted((left, right) => turnOf(left.id) - turnOf(right.id))) {
      const queue = queues.get(errand.allocId) ?? [];
      queue.push(errand);
      queues.set(errand.allocId, queue);
    }
    return [...queues].sort(([left], [right]) => turnOf(left) - turnOf(right)).map(([, queue]) => queue);
  }

  async #sendOne(queue: Errand[]): Promise<Result<boolean>> {
    for (let errand = queue.shift(); errand; errand = queue.shift()) {
      const sent = await errand.run();
      if (sent.ok && !sent.value) continue;
      this.#turns.set(errand.id, ++this.#lastTurn).set(errand.allocId, this.#lastTurn);
      return sent;
    }
    return ok(false);
  }
}
