import type { Clock } from "#core/base";
import { type Entry, type EntryRun, RunReader } from "#core/raft";

/** The time budget for applying entries in one turn of the event loop. All batches of that turn share it. */
const SLICE_MS = 3;

export interface ApplyPorts {
  readonly clock: Clock;
  /** Calls `run` after all input that has already arrived. */
  readonly afterInput: (run: () => void) => void;
  readonly apply: (entry: Entry) => void;
}

/**
 * Committed entries that wait to be applied to the state. Applying many entries, for example after a start, is spread
 * over many turns of the event loop, so that heartbeats, timers and writes are not delayed. Work that has to follow an
 * entry waits in the same queue.
 */
export class ApplyQueue {
  readonly #ports: ApplyPorts;
  readonly #work: (RunReader | (() => void))[] = [];
  #isBusy = false;
  /** The time at which the budget of this turn runs out, or undefined if nothing has been applied in this turn yet. */
  #endMs: number | undefined = undefined;

  constructor(ports: ApplyPorts) {
    this.#ports = ports;
  }

  apply(runs: readonly EntryRun[]): void {
    for (const run of runs) this.#add(new RunReader(run));
  }

  /** Calls `run` once every entry that is in the queue now has been applied. */
  afterwards(run: () => void): void {
    this.#add(run);
  }

  /** Drops everything that waits. */
  clear(): void {
    this.#work.length = 0;
  }

  #add(work: RunReader | (() => void)): void {
    this.#work.push(work);
    if (!this.#isBusy) this.#runSlice();
  }

  #runSlice(): void {
    const { clock } = this.#ports;
    const endMs = (this.#endMs ??= this.#beginTurn());
    this.#isBusy = true;
    while (this.#work.length > 0 && clock.monotonicMs() < endMs) this.#runOne();
    this.#isBusy = false;
  }

  #beginTurn(): number {
    const { clock, afterInput } = this.#ports;
    afterInput(() => {
      this.#endMs = undefined;
      if (this.#work.length > 0) this.#runSlice();
    });
    return clock.monotonicMs() + SLICE_MS;
  }

  #runOne(): void {
    const first = this.#work[0];
    if (typeof first === "object" && !first.isDone) return this.#ports.apply(first.next());
    this.#work.shift();
    if (typeof first === "function") first();
  }
}
