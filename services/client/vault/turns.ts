/** Limits concurrent work. Owners are served round-robin, so that one with 10,000 requests cannot starve the others. */
export class Turns {
  readonly #waiting = new Map<string, (() => void)[]>();
  #free: number;

  constructor(limit: number) {
    this.#free = limit;
  }

  async run<T>(owner: string, work: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((begin) => this.#enqueue(owner, begin));
    try {
      return await work();
    } finally {
      this.#passOn();
    }
  }

  #enqueue(owner: string, begin: () => void): void {
    const queue = this.#waiting.get(owner);
    if (queue) queue.push(begin);
    else this.#waiting.set(owner, [begin]);
  }

  #passOn(): void {
    const [first] = this.#waiting;
    if (!first) return void this.#free++;
    const [owner, queue] = first;
    this.#waiting.delete(owner);
    queue.shift()?.();
    if (queue.length > 0) this.#waiting.set(owner, queue);
  }
}

/** Gives each key a limit of its own, so that work that hangs blocks only other work with the same key. */
export class TurnsByKey {
  readonly #limit: number;
  readonly #busy = new Map<string, { readonly turns: Turns; users: number }>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  async run<T>(key: string, owner: string, work: () => Promise<T>): Promise<T> {
    const entry = this.#busy.get(key) ?? { turns: new Turns(this.#limit), users: 0 };
    this.#busy.set(key, entry);
    entry.users++;
    try {
      return await entry.turns.run(owner, work);
    } finally {
      if (--entry.users === 0) this.#busy.delete(key);
    }
  }
}
