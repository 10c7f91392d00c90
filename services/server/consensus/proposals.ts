import { err, noLeader, ok, type Result } from "#core/base";
import type { Command, Outcome } from "#core/fsm";
import type { ReplyEffect, RequestId } from "#core/raft";

/** A write that is durable and applied. */
export interface Written {
  readonly index: number;
  readonly outcome: Outcome;
}

export type Settle = (result: Result<Written>) => void;

/** The callers who wait for the entries of one proposal, in the order of the entries. */
interface Proposal {
  readonly id: RequestId;
  readonly bytes: number;
  readonly waiting: readonly Settle[];
  /** The time of the proposal on the monotonic clock. */
  readonly sinceMs: number;
}

/** The proposals that have not been answered yet, and the results of their entries. */
export class Proposals {
  /** The open proposals, oldest first. There are usually few, and a short array is much cheaper than a map. */
  readonly #open: Proposal[] = [];
  /** The results of the entries from `#outcomesFrom` on. They are kept only while a proposal waits. */
  #outcomes: (Result<Written> | undefined)[] = [];
  #outcomesFrom = 0;
  #bytes = 0;

  /** The total size of the entries whose callers wait for an answer. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the time for which the oldest proposal has waited, or 0 if none waits. */
  waitMs(nowMs: number): number {
    return nowMs - (this.#open[0]?.sinceMs ?? nowMs);
  }

  /** Adds a proposal. Its entries will come after `lastIndex`. */
  add(proposal: Proposal, lastIndex: number): void {
    if (this.#open.length === 0) this.#outcomesFrom = lastIndex + 1;
    this.#open.push(proposal);
    this.#bytes += proposal.bytes;
  }

  /** Records the result of applying the entry at `index`. After a restore, `stateIndex` can be higher than `index`. */
  applied(index: number, stateIndex: number, outcome: Result<Outcome>): void {
    if (this.#open.length === 0 || index < this.#outcomesFrom) return;
    const written = outcome.ok ? ok({ index: stateIndex, outcome: outcome.value }) : outcome;
    this.#outcomes[index - this.#outcomesFrom] = written;
  }

  /** Answers the callers of a proposal. If the proposal is committed, its entries must already have been applied. */
  answer({ id, outcome }: Pick<ReplyEffect, "id" | "outcome">): void {
    // The search is short, because answers usually come in the order of the proposals.
    const position = this.#open.findIndex((proposal) => proposal.id === id);
    const [proposal] = position < 0 ? [] : this.#open.splice(position, 1);
    if (proposal === undefined) return;
    this.#bytes -= proposal.bytes;
    proposal.waiting.forEach((settle, offset) => settle(this.#resultOf(outcome, offset)));
    if (this.#open.length === 0) this.#outcomes = [];
    else if (outcome.type === "committed") this.#forgetTo(outcome.lastIndex);
  }

  /** Gives the same failure to everybody who waits. */
  abandon(failed: Result<never>): void {
    for (const { waiting } of this.#open.splice(0)) for (const settle of waiting) settle(failed);
    this.#outcomes = [];
    this.#bytes = 0;
  }

  #forgetTo(index: number): void {
    this.#outcomes = this.#outcomes.slice(Math.max(0, index + 1 - this.#outcomesFrom));
    this.#outcomesFrom = index + 1;
  }

  #resultOf(outcome: ReplyEffect["outcome"], offset: number): Result<Written> {
    if (outcome.type === "committed") {
      const index = outcome.firstIndex + offset;
      return this.#outcomes[index - this.#outcomesFrom] ?? ok({ index, outcome: {} });
    }
    if (outcome.type !== "rejected") return uncertainWrite;
    if (outcome.reason === "too-large") return tooLargeWrite;
    if (outcome.reason === "too-many") return tooManyWrites;
    return noLeader;
  }
}

export const uncertainWrite = err(
  "no_leader",
  "leadership was lost while writing; the write may or may not take effect",
);
export const restoreInProgress = err("unavailable", "a snapshot is replacing the state", { hint: "try again" });
export const tooManyWrites = err("too_many", "too many writes are waiting for the log");
export const tooLargeWrite = err("too_large", "the write is larger than 1 MiB, the maximum size of a log entry");

export function tooNewWrite({ name }: Command): Result<never> {
  return err("not_built", `a server of the region is too old for this kind of write (${name})`, {
    hint: "finish the upgrade of all servers, or remove the old one",
  });
}
