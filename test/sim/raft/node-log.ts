import { assert, type Random } from "#core/base";
import {
  emptyHardState,
  type Entry,
  entryCount,
  type HardState,
  type PersistEffect,
  type RecoveredState,
  type SnapshotDescription,
  unpackEntries,
} from "#core/raft";
import type { DurableView } from "./oracles.ts";

/**
 * The log of one simulated server. Entries are written in groups. A group is durable after `finish`, and may or may not
 * survive a crash before that.
 */
export interface NodeLog {
  readonly durable: DurableView;
  begin(group: readonly PersistEffect[]): void;
  finish(): void;
  /** Called while nothing waits to be written, so that the log can prepare for later writes. */
  idle(): void;
  crash(random: Random): void;
  /** Returns what a new process finds after a crash. */
  recover(snapshot: SnapshotDescription | undefined): RecoveredState;
  release(before: number): void;
}

/**
 * A fast model of a log that does not store bytes. If the server crashes while a group is being written, the first part
 * of the group survives.
 */
export class ModelLog implements NodeLog, DurableView {
  #hardState: HardState = emptyHardState;
  #base = 0;
  #entries: Entry[] = [];
  #inFlight: readonly PersistEffect[] = [];

  get durable(): DurableView {
    return this;
  }

  get term(): number {
    return this.#hardState.term;
  }

  get vote(): string | undefined {
    return this.#hardState.vote;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get lastIndex(): number {
    return this.#base + this.#entries.length;
  }

  termAt(index: number): number | undefined {
    return this.#entries[index - this.#base - 1]?.term;
  }

  begin(group: readonly PersistEffect[]): void {
    this.#inFlight = group;
  }

  finish(): void {
    for (const effect of this.#inFlight) this.#store(effect, entryCount(effect.runs));
    this.#inFlight = [];
  }

  idle(): void {}

  crash(random: Random): void {
    const count = random.below(this.#inFlight.length + 1);
    this.#inFlight.forEach((effect, position) => {
      if (position < count) this.#store(effect, entryCount(effect.runs));
      else if (position === count && random.below(2) === 0)
        this.#store(effect, random.below(entryCount(effect.runs) + 1));
    });
    this.#inFlight = [];
  }

  recover(snapshot: SnapshotDescription | undefined): RecoveredState {
    return { hardState: this.#hardState, snapshot, entries: [...this.#entries] };
  }

  release(before: number): void {
    const count = Math.min(Math.max(0, before - 1 - this.#base), this.#entries.length);
    this.#entries.splice(0, count);
    this.#base += count;
  }

  #store(effect: PersistEffect, count: number): void {
    if (effect.hardState !== undefined) this.#hardState = effect.hardState;
    if (effect.reset !== undefined) {
      this.#base = effect.reset.index;
      this.#entries = [];
    }
    if (effect.truncateAfter !== undefined) this.#entries.length = effect.truncateAfter - this.#base;
    for (const entry of unpackEntries(effect.runs).slice(0, count)) {
      assert(entry.index === this.lastIndex + 1, "the simulated log has no gaps");
      this.#entries.push(entry);
    }
  }
}
