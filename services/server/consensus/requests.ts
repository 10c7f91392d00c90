import { err, noLeader, ok, type Result } from "#core/base";
import type { RejectReason, ReplyEffect, RequestId, RequestOutcome } from "#core/raft";

type Settle = (result: Result<number>) => void;

const refusals: Readonly<Record<RejectReason, Result<never>>> = {
  "not-leader": noLeader,
  transferring: noLeader,
  "term-not-established": noLeader,
  "too-large": err("too_large", "the request is too large for a log entry"),
  "too-many": err("too_many", "too many reads are waiting for the leader"),
  "change-pending": err("conflict", "another change of the Raft configuration is under way", { hint: "try again" }),
  "invalid-change": err("bad_request", "the change would leave an invalid Raft configuration"),
  "unknown-server": err("bad_request", "the Raft configuration has no such voter"),
};

/** The open requests to Raft other than writes: reads, changes of the membership, and transfers of the leadership. */
export class Requests {
  readonly #open = new Map<RequestId, Settle>();

  /** Resolves with the index of a read, or with 0 for other requests. */
  add(id: RequestId): Promise<Result<number>> {
    return new Promise((settle) => this.#open.set(id, settle));
  }

  answer({ id, outcome }: ReplyEffect): void {
    this.#open.get(id)?.(resultOf(outcome));
    this.#open.delete(id);
  }

  abandon(failed: Result<never>): void {
    for (const settle of this.#open.values()) settle(failed);
    this.#open.clear();
  }
}

function resultOf(outcome: RequestOutcome): Result<number> {
  if (outcome.type === "rejected") return refusals[outcome.reason];
  if (outcome.type === "unknown") return noLeader;
  return ok(outcome.type === "readable" ? outcome.readIndex : 0);
}
