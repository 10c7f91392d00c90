import type { ServerId } from "./entry.ts";
import type { RequestId } from "./event.ts";

/** A read whose index is confirmed but not yet applied. */
export interface ConfirmedRead {
  readonly id: RequestId;
  readonly readIndex: number;
}

const nothing: readonly ConfirmedRead[] = [];

/**
 * Confirms linearizable reads without leases (ReadIndex, thesis §6.4). When a round of heartbeats begins, the leader
 * notes its commit index. Once a quorum has answered that very round in the same term, all reads that arrived *before*
 * the round began may use that index. Reads that arrive during a round wait for the next one.
 */
export class ReadRounds {
  #waiting: RequestId[] = [];
  #round = 0;
  #roundIndex = 0;
  #inRound: RequestId[] = [];
  readonly #answered = new Set<ServerId>();
  #confirmed: ConfirmedRead[] = [];

  /** The number of the current round, which heartbeats carry. */
  get round(): number {
    return this.#round;
  }

  get size(): number {
    return this.#waiting.length + this.#inRound.length + this.#confirmed.length;
  }

  add(id: RequestId): void {
    this.#waiting.push(id);
  }

  /** True when reads are waiting and no round is under way. */
  get canBegin(): boolean {
    return this.#waiting.length > 0 && this.#inRound.length === 0;
  }

  begin(commitIndex: number): void {
    this.#round++;
    this.#roundIndex = commitIndex;
    this.#inRound = this.#waiting;
    this.#waiting = [];
    this.#answered.clear();
  }

  /** Records an answer. Returns true if the current round now has a quorum. */
  answer(from: ServerId, round: number, isConfirmed: (answered: ReadonlySet<ServerId>) => boolean): boolean {
    if (round !== this.#round || this.#inRound.length === 0) return false;
    this.#answered.add(from);
    return isConfirmed(this.#answered);
  }

  confirm(): void {
    for (const id of this.#inRound) this.#confirmed.push({ id, readIndex: this.#roundIndex });
    this.#inRound = [];
  }

  /** Removes and returns the confirmed reads whose index the state machine has reached. */
  ready(appliedIndex: number): readonly ConfirmedRead[] {
    if (this.#confirmed.length === 0) return nothing;
    const ready = this.#confirmed.filter((read) => read.readIndex <= appliedIndex);
    this.#confirmed = this.#confirmed.filter((read) => read.readIndex > appliedIndex);
    return ready;
  }

  /** Returns every read that is still open. It is called when the server has lost its leadership. */
  drain(): RequestId[] {
    return [...this.#confirmed.map((read) => read.id), ...this.#inRound, ...this.#waiting];
  }
}
