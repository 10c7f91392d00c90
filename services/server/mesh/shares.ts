/** Divides the signatures and the time of a server among namespaces, so that one team cannot delay all others. */
import { type Clock, Semaphore, type Timers } from "#core/base";

/** After a rotation all nodes ask at once. The others wait, so that heartbeats are not delayed. */
const SIGNATURES_PER_SECOND_MAX = 100;
/** The namespaces that wait for signatures divide this number of places, which keeps a wait to a few seconds. */
const SIGNATURES_WAITING_MAX = 300;
/** A namespace may use this much time at once to compute answers. */
const BURST_MS_MAX = 50;
/** In each round, all namespaces together regain a quarter of the round's time. */
const ROUND_MS = 100;
const REGAINED_MS = ROUND_MS / 4;

/** Limits the rate of signatures. Namespaces that have to wait take turns. */
export class SignatureTurns {
  readonly #timers: Timers;
  readonly #permits = new Semaphore(SIGNATURES_PER_SECOND_MAX);
  readonly #waiting = new Map<string, number>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves when the namespace may have a signature, or at once with false if too many of its requests are waiting. */
  take(namespace: string): Promise<boolean> {
    if ((this.#waiting.get(namespace) ?? 0) * this.#waiting.size >= SIGNATURES_WAITING_MAX)
      return Promise.resolve(false);
    this.#count(namespace, 1);
    return new Promise((resolve) =>
      this.#permits.acquire(() => {
        this.#count(namespace, -1);
        this.#timers.after(1000, () => this.#permits.release());
        resolve(true);
      }, namespace),
    );
  }

  #count(namespace: string, change: 1 | -1): void {
    const count = (this.#waiting.get(namespace) ?? 0) + change;
    if (count === 0) this.#waiting.delete(namespace);
    else this.#waiting.set(namespace, count);
  }
}

/** Limits the time that a server spends on the answers for each namespace. */
export class TimeShares {
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #regained: (namespace: string) => void;
  readonly #usedMs = new Map<string, number>();

  /** `regained` is called when a namespace that had used up its time may continue. */
  constructor(ports: { readonly clock: Clock; readonly timers: Timers }, regained: (namespace: string) => void) {
    this.#ports = ports;
    this.#regained = regained;
  }

  /** Does the work and returns its result, or returns undefined if the namespace has used up its time. */
  spend<T>(namespace: string, work: () => T): T | undefined {
    const { clock } = this.#ports;
    const usedMs = this.#usedMs.get(namespace) ?? 0;
    if (usedMs >= BURST_MS_MAX) return undefined;
    const beganMs = clock.monotonicMs();
    const result = work();
    if (this.#usedMs.size === 0) this.#awaitRound();
    this.#usedMs.set(namespace, usedMs + clock.monotonicMs() - beganMs);
    return result;
  }

  #awaitRound(): void {
    this.#ports.timers.after(ROUND_MS, () => {
      const shareMs = REGAINED_MS / this.#usedMs.size;
      const regaining = [...this.#usedMs].filter(([, ms]) => ms >= BURST_MS_MAX && ms - shareMs < BURST_MS_MAX);
      for (const [namespace, usedMs] of this.#usedMs)
        if (usedMs > shareMs) this.#usedMs.set(namespace, usedMs - shareMs);
        else this.#usedMs.delete(namespace);
      if (this.#usedMs.size > 0) this.#awaitRound();
      for (const [namespace] of regaining) this.#regained(namespace);
    });
  }
}
