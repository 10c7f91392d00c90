/** Runs work with the same key one after the other, and limits how much of it may wait. */
export class SerialQueues {
  readonly #lengthMax: number;
  readonly #queues = new Map<string, { last: Promise<unknown>; length: number }>();

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  /** Returns undefined if the queue is full. The next work of the key waits for `pauseAfter`, but this result does not. */
  run<T>(key: string, work: () => Promise<T>, pauseAfter?: () => Promise<void>): Promise<T> | undefined {
    const queue = this.#queues.get(key) ?? { last: Promise.resolve(), length: 0 };
    if (queue.length >= this.#lengthMax) return undefined;
    const done = queue.last.then(work);
    const leave = (): void => {
      if (--queue.length === 0) this.#queues.delete(key);
    };
    queue.last = done.then(pauseAfter, pauseAfter).then(leave, leave);
    queue.length++;
    this.#queues.set(key, queue);
    return done;
  }
}
