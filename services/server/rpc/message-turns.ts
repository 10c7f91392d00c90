import { Turns } from "#core/base";

/** Heartbeats and receipts are shorter than this. They have their own queue, so that long messages cannot delay them. */
const SHORT_BYTES = 1024;
/** The head of a message and its content are one read each. */
const READS_PER_TURN_MAX = 1024;
/** A clock misses what a handler does after its first `await`, so the size of a message counts as time too. */
const BYTES_PER_MS = 100 * 1024;

/** Runs `read` now or in a later turn of the event loop. `bytes` is the size of the message that it will complete. */
export type TakeTurn = (bytes: number, read: () => void) => void;

/** Limits the work for messages in one turn of the event loop. Connections alternate, and each stream queues once. */
export class MessageTurns {
  readonly #short = this.#newTurns();
  readonly #long = this.#newTurns();
  #estimatedMs = 0;
  #connections = 0;

  connection(): TakeTurn {
    const caller = String(this.#connections++);
    return (bytes, read) =>
      (bytes <= SHORT_BYTES ? this.#short : this.#long).add(() => {
        this.#estimatedMs += bytes / BYTES_PER_MS;
        read();
      }, caller);
  }

  #newTurns(): Turns {
    const nowMs = (): number => performance.now() + this.#estimatedMs;
    return new Turns(setImmediate, { countMax: READS_PER_TURN_MAX, nowMs });
  }
}
