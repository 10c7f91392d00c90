import { Semaphore } from "#core/base";

/** Runs asynchronous work under a semaphore. */
export class ConcurrencyLimit {
  readonly #semaphore: Semaphore;

  constructor(limit: number) {
    this.#semaphore = new Semaphore(limit);
  }

  async run<T>(owner: string, work: () => Promise<T>): Promise<T> {
    await new Promise<void>((begin) => this.#semaphore.acquire(begin, owner));
    try {
      return await work();
    } finally {
      this.#semaphore.release();
    }
  }
}

/** Gives each key its own limit. If some work hangs, it blocks only other work with the same key. */
export class ConcurrencyLimitByKey {
  readonly #limit: number;
  readonly #busy = new Map<string, { readonly limit: ConcurrencyLimit; users: number }>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  async run<T>(key: string, owner: string, work: () => Promise<T>): Promise<T> {
    const entry = this.#busy.get(key) ?? { limit: new ConcurrencyLimit(this.#limit), users: 0 };
    this.#busy.set(key, entry);
    entry.users++;
    try {
      return await entry.limit.run(owner, work);
    } finally {
      if (--entry.users === 0) this.#busy.delete(key);
    }
  }
}
