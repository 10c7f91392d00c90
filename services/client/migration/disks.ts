import { existsSync } from "node:fs";
import { type Clock, failure, FailureError, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import { type AnswerFrame, type DiskQuery, HELD_DISKS_MAX, type NodeAnswer } from "#core/rpc";
import { readDisk } from "./send.ts";

const ASK_INTERVAL_MS = 2_000;
const HOLD_MAX_MS = 24 * 3_600_000;
const SENDS_MAX = 4;
const GONE = failure("not_found", "its node no longer has it");

interface DisksOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
  readonly ask: (query: DiskQuery, signal: AbortSignal) => AsyncIterable<AnswerFrame>;
}

/** Keeps the data of ended allocations for their replacements, and exchanges it with other nodes. */
export class Disks {
  readonly #options: DisksOptions;
  /** The allocations whose data may still be needed, with the time at which the node stops waiting. */
  readonly #held = new Map<string, number>();
  #sends = 0;
  #timer: TimerHandle | undefined;

  constructor(options: DisksOptions) {
    this.#options = options;
    options.signal.addEventListener("abort", () => this.#timer?.cancel());
  }

  /** Asks the servers for the data that a new allocation inherits. */
  open(allocId: string, signal: AbortSignal): AsyncIterable<AnswerFrame> {
    return this.#options.ask({ replacementId: allocId, heldIds: null }, signal);
  }

  /** Keeps an allocation from the garbage collector until the servers say that no replacement waits for its data. */
  hold(allocId: string): void {
    this.#held.set(allocId, this.#options.clock.monotonicMs() + HOLD_MAX_MS);
    this.#askLater();
  }

  isHeld(allocId: string): boolean {
    return this.#held.has(allocId);
  }

  /**
   * Streams the data of an allocation. `isKept` becomes false when somebody removes the files. The transfer then fails,
   * because it might miss some of them.
   */
  send(root: string, tasks: readonly string[], isKept: () => boolean): Result<NodeAnswer> {
    return isKept() && existsSync(root)
      ? ok({ frames: this.#frames(root, tasks, isKept) })
      : { ok: false, failure: GONE };
  }

  async *#frames(root: string, tasks: readonly string[], isKept: () => boolean): AsyncGenerator<AnswerFrame> {
    if (this.#sends >= SENDS_MAX) throw new FailureError(failure("too_many", "its node is busy sending other data"));
    this.#sends++;
    try {
      for await (const frame of readDisk(root, tasks)) {
        if (!isKept()) throw new FailureError(GONE);
        yield frame;
      }
    } finally {
      this.#sends--;
    }
  }

  #askLater(): void {
    if (this.#held.size === 0 || this.#options.signal.aborted) return;
    this.#timer ??= this.#options.timers.after(ASK_INTERVAL_MS, () => void this.#release());
  }

  async #release(): Promise<void> {
    const { clock, ask, signal } = this.#options;
    for (const [allocId, untilMs] of this.#held) if (untilMs < clock.monotonicMs()) this.#held.delete(allocId);
    const heldIds = [...this.#held.keys()].slice(0, HELD_DISKS_MAX);
    try {
      for await (const { file } of ask({ replacementId: "", heldIds }, signal)) this.#held.delete(file);
    } catch {
      // If the servers do not answer, the data is kept and they are asked again later.
    }
    this.#timer = undefined;
    this.#askLater();
  }
}
