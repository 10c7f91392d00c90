/**
 * Limits how many callers work at the same time. Owners are served round-robin, so that one with 10,000 requests cannot
 * starve the others. The callers of one owner are served in the order in which they asked.
 */
export class Semaphore {
  readonly #waiting = new Map<string, (() => void)[]>();
  #free: number;

  constructor(limit: number) {
    this.#free = limit;
  }

  /** Calls `begin` as soon as there is room. The caller must call `release` when its work has ended. */
  acquire(begin: () => void, owner = ""): void {
    if (this.#free > 0) {
      this.#free--;
      return begin();
    }
    const queue = this.#waiting.get(owner);
    if (queue) queue.push(begin);
    else this.#waiting.set(owner, [begin]);
  }

  /** Removes a caller from the queue, unless it has already begun. */
  withdraw(begin: () => void, owner = ""): void {
    const queue = this.#waiting.get(owner) ?? [];
    const index = queue.indexOf(begin);
    if (index !== -1) queue.splice(index, 1);
    if (queue.length === 0) this.#waiting.delete(owner);
  }

  release(): void {
    const [first] = this.#waiting;
    if (!first) return void this.#free++;
    const [owner, queue] = first;
    const begin = queue.shift();
    this.#waiting.delete(owner);
    if (queue.length > 0) this.#waiting.set(owner, queue);
    begin?.();
  }
}
