import type { Clock, Failure, Random, Result, Timers } from "#core/base";

export interface ServerAccess {
  /** Sends a POST request with the node's credentials to the HTTP API of a server, and returns the answer. */
  readonly post: (path: string, body: string, signal: AbortSignal) => Promise<Result<string>>;
  readonly region: string;
}

export interface NativePorts extends ServerAccess {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/** A value that comes from the servers. It keeps its last state while they cannot be reached. */
export interface Followed<T> extends Disposable {
  /** Undefined until the first answer has arrived. */
  readonly value: () => T | undefined;
  readonly problem: () => Failure | undefined;
}

/** A value that all proxies of a node share. */
export class SharedValue<T> {
  value: T | undefined;
  problem: Failure | undefined;
  readonly #listeners = new Set<{ readonly changed: () => void }>();
  readonly #release: () => void;

  /** `release` is called when the last follower has left. */
  constructor(release: () => void) {
    this.#release = release;
  }

  follow(changed: () => void): Followed<T> {
    const listener = { changed };
    this.#listeners.add(listener);
    const leave = (): void => {
      if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#release();
    };
    return { value: () => this.value, problem: () => this.problem, [Symbol.dispose]: leave };
  }

  update(result: Result<T>): void {
    this.problem = result.ok ? undefined : result.failure;
    if (result.ok) this.value = result.value;
    this.notify();
  }

  notify(): void {
    for (const { changed } of this.#listeners) changed();
  }
}
