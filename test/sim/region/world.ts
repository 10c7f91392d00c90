import { Prng } from "#core/base";
import { EventQueue } from "../event-queue.ts";

const EVENTS_PER_TURN = 64;
/**
 * The maximum number of events in a run. No healthy run comes near it, so a run that reaches it is in an endless loop.
 */
const EVENTS_MAX = 2_000_000;

export class NoProgress extends Error {
  readonly oracle: string;

  constructor(oracle: string, message: string) {
    super(`${oracle}: ${message}`);
    this.oracle = oracle;
  }
}

/** The time, the events and the transcript that all machines of a run share. */
export class World {
  nowMs = 0;
  events = 0;
  /** A digest of the times of all events, the transcript and the log entries. */
  hash = 0;
  /** Whether background faults, such as lost packets and failing tasks, may happen. */
  isHostile = true;
  readonly counts = new Map<string, number>();
  readonly #seed: number;
  readonly #queue = new EventQueue();
  readonly #print: ((line: string) => void) | undefined;

  constructor(seed: number, print?: (line: string) => void) {
    this.#seed = seed;
    this.#print = print;
  }

  /**
   * Returns a separate random source for each name. Removing a fault during shrinking then leaves the random numbers of
   * the other sources unchanged.
   */
  randomOf(name: string): Prng {
    return new Prng(withText(this.#seed, name));
  }

  at(atMs: number, run: () => void): void {
    this.#queue.push(atMs, run);
  }

  after(delayMs: number, run: () => void): void {
    this.at(this.nowMs + delayMs, run);
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  note(who: string, text: string, details?: () => string): void {
    this.hash = withText(this.hash, text);
    this.#print?.(
      `${(this.nowMs / 1000).toFixed(3).padStart(8)} ${who.padEnd(9)} ${text} ${details?.() ?? ""}`.trimEnd(),
    );
  }

  digest(value: number): void {
    this.hash = mixed(this.hash, value);
  }

  /**
   * Runs events until `story` has ended, or rejects with the first error that any code leaves unhandled. Each event
   * gets its own `setImmediate`, after which Node settles all promises and streams in a fixed order.
   */
  async run(story: () => Promise<void>): Promise<void> {
    const errors: unknown[] = [];
    const fail = (error: unknown): void => void errors.push(error);
    let hasStoryEnded = false;
    const isOver = (): boolean => hasStoryEnded || errors.length > 0;
    const step = (): void => (isOver() ? undefined : this.#step());
    process.on("uncaughtException", fail).on("unhandledRejection", fail);
    this.after(0, () => void story().then(() => (hasStoryEnded = true)));
    while (!isOver()) {
      for (let count = 0; count < EVENTS_PER_TURN; count++) setImmediate(step);
      await new Promise(setImmediate);
    }
    process.off("uncaughtException", fail).off("unhandledRejection", fail);
    if (errors.length > 0) throw errors[0];
  }

  #step(): void {
    if (++this.events > EVENTS_MAX) throw new NoProgress("endless work", `the run needs over ${EVENTS_MAX} events`);
    this.nowMs = this.#queue.nextMs;
    this.digest(this.nowMs * 1000);
    this.#queue.pop()();
  }
}

function mixed(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x85ebca6b);
  return product ^ (product >>> 13);
}

function withText(seed: number, text: string): number {
  let hash = mixed(seed, 0);
  for (let at = 0; at < text.length; at++) hash = mixed(hash, text.charCodeAt(at));
  return hash;
}
