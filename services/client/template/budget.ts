import { err, type Result, Semaphore, type Turns } from "#core/base";

/**
 * Divides the agent's memory, its main thread and the worker among the templates of all tasks. Limits per task are not
 * enough, because a job decides how many tasks it has.
 */
export class NodeBudget {
  readonly turns: Turns;
  readonly worker = new Semaphore(1);
  readonly #bytesMax: number;
  readonly #held = new Map<TaskShare, number>();
  #bytes = 0;

  constructor(turns: Turns, bytesMax: number) {
    this.turns = turns;
    this.#bytesMax = bytesMax;
  }

  shareFor(namespace: string): TaskShare {
    const share = new TaskShare(this, namespace);
    this.#held.set(share, 0);
    return share;
  }

  /** Makes room by evicting the largest holder. Refusing the newest one would let one job lock out all others. */
  add(share: TaskShare, bytes: number): void {
    const held = this.#held.get(share);
    if (held === undefined) return;
    this.#held.set(share, held + bytes);
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax)
      this.#largest().evict(
        `the templates on this node need more than ${this.#bytesMax} bytes, and this task holds the most in the namespace that holds the most; read or write less`,
      );
  }

  release(share: TaskShare): void {
    this.#bytes -= this.#held.get(share) ?? 0;
    this.#held.delete(share);
  }

  #largest(): TaskShare {
    const totals = new Map<string, number>();
    for (const [{ namespace }, bytes] of this.#held) totals.set(namespace, (totals.get(namespace) ?? 0) + bytes);
    const largest = keyOfLargest([...totals]);
    return keyOfLargest([...this.#held].filter(([{ namespace }]) => namespace === largest));
  }
}

function keyOfLargest<Key>(entries: readonly (readonly [Key, number])[]): Key {
  return entries.reduce((best, entry) => (entry[1] >= best[1] ? entry : best))[0];
}

/** The access of one task to the budget of its node. */
export class TaskShare {
  readonly namespace: string;
  /** The reason why the task has lost its memory, if it has. */
  eviction: string | undefined;
  onEvicted: ((reason: string) => void) | undefined;
  readonly #budget: NodeBudget;
  #cancelWait: (() => void) | undefined;

  constructor(budget: NodeBudget, namespace: string) {
    this.#budget = budget;
    this.namespace = namespace;
  }

  /** Counts more memory, or less if `bytes` is negative. Any task, including this one, may be evicted by the call. */
  add(bytes: number): void {
    this.#budget.add(this, bytes);
  }

  /** Runs synchronous work now, or later if templates have used up their time. The task may have ended by then. */
  inTurn<T>(work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#budget.turns.add(() => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      }, this.namespace);
    });
  }

  /** Waits for the worker. A task that ends leaves the queue, which would keep its memory although it no longer counts. */
  withWorker<T>(work: () => Promise<Result<T>>): Promise<Result<T>> {
    const { worker } = this.#budget;
    return new Promise((resolve) => {
      const begin = (): void => {
        this.#cancelWait = undefined;
        resolve(work().finally(() => worker.release()));
      };
      this.#cancelWait = () => {
        worker.withdraw(begin, this.namespace);
        resolve(err("cancelled", "the task has ended"));
      };
      worker.acquire(begin, this.namespace);
    });
  }

  evict(reason: string): void {
    this.close();
    this.eviction = reason;
    this.onEvicted?.(reason);
  }

  close(): void {
    this.#cancelWait?.();
    this.#budget.release(this);
  }
}
