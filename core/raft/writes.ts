import { assert } from "#core/base";
import type { Message } from "./message.ts";

interface Outstanding {
  readonly epoch: number;
  readonly index: number;
  readonly term: number;
  readonly startedMs: number;
  /** The last index that this write makes durable. A later truncation lowers it. */
  covers: number;
}

interface Held {
  readonly epoch: number;
  readonly message: Message;
}

/**
 * Tracks the writes that the disk has not confirmed yet, and the messages that may leave only after them. Every write
 * has its own number, the epoch. A confirmation names the epoch as well as the index and the term. If entries are
 * replaced in the meantime, a late confirmation of the old ones therefore cannot count for the new ones (the "ABA"
 * problem).
 */
export class Writes {
  readonly #outstanding: Outstanding[] = [];
  readonly #held: Held[] = [];
  #epoch = 0;
  #confirmed = 0;
  #hardStateEpoch = 0;
  #durableIndex: number;

  constructor(durableIndex: number) {
    this.#durableIndex = durableIndex;
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** The highest index of the current log that is on disk. */
  get durableIndex(): number {
    return this.#durableIndex;
  }

  /** Returns the time for which the oldest unconfirmed write has waited, or 0 if there is none. */
  waitMs(nowMs: number): number {
    return nowMs - (this.#outstanding[0]?.startedMs ?? nowMs);
  }

  isDurable(epoch: number): boolean {
    return epoch <= this.#confirmed;
  }

  begin(index: number, term: number, nowMs: number, withHardState: boolean): number {
    this.#epoch++;
    this.#outstanding.push({ epoch: this.#epoch, index, term, startedMs: nowMs, covers: index });
    if (withHardState) this.#hardStateEpoch = this.#epoch;
    return this.#epoch;
  }

  truncateAfter(index: number): void {
    this.#durableIndex = Math.min(this.#durableIndex, index);
    for (const write of this.#outstanding) write.covers = Math.min(write.covers, index);
  }

  /** Restarts the log after the snapshot at `index`. That index counts as durable, because the snapshot is on disk. */
  reset(index: number): void {
    this.truncateAfter(index);
    this.#durableIndex = index;
  }

  /**
   * Marks all writes up to `epoch` as durable. Returns how many milliseconds that write took, or undefined if it was
   * already known to be durable.
   */
  confirm(epoch: number, index: number, term: number, nowMs: number): number | undefined {
    if (epoch <= this.#confirmed) return undefined;
    const position = this.#outstanding.findIndex((write) => write.epoch === epoch);
    const named = this.#outstanding[position];
    assert(named !== undefined, () => `write ${epoch} is confirmed but not outstanding`);
    assert(named.index === index && named.term === term, () => `write ${epoch} is confirmed with another position`);
    for (const write of this.#outstanding.splice(0, position + 1))
      this.#durableIndex = Math.max(this.#durableIndex, write.covers);
    this.#confirmed = epoch;
    return nowMs - named.startedMs;
  }

  /** The epoch of the latest write of the hard state. Messages that depend on the term or the vote wait for it. */
  get hardStateEpoch(): number {
    return this.#hardStateEpoch;
  }

  hold(epoch: number, message: Message): void {
    this.#held.push({ epoch, message });
  }

  /** Removes and returns the messages whose writes are durable, in the order in which they were held. */
  releasable(): Message[] {
    if (this.#held.length === 0) return [];
    const ready: Message[] = [];
    let kept = 0;
    for (const held of this.#held)
      if (this.isDurable(held.epoch)) ready.push(held.message);
      else this.#held[kept++] = held;
    this.#held.length = kept;
    return ready;
  }
}

const SAMPLES = 256;
const REPORT_INTERVAL_MS = 60_000;

/** Watches the 99th percentile of the sync times, and reports at most once a minute that it is too high. */
export class SyncWatch {
  readonly #samples: number[] = [];
  #next = 0;
  #reportedMs = Number.NEGATIVE_INFINITY;

  /**
   * Records the duration of a sync. Each time the window of samples has been refilled, it computes the 99th percentile,
   * and returns it if it exceeds `limitMs`.
   */
  record(tookMs: number, limitMs: number, nowMs: number): number | undefined {
    this.#samples[this.#next] = tookMs;
    this.#next = (this.#next + 1) % SAMPLES;
    if (this.#next !== 0 || nowMs - this.#reportedMs < REPORT_INTERVAL_MS) return undefined;
    const sorted = this.#samples.toSorted((left, right) => left - right);
    const p99Ms = sorted[Math.floor(0.99 * (SAMPLES - 1))] as number;
    if (p99Ms <= limitMs) return undefined;
    this.#reportedMs = nowMs;
    return p99Ms;
  }
}
