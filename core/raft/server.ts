import { assert, type Buggify, neverBuggify } from "#core/base";
import { ConfigurationHistory } from "./configuration.ts";
import type { HardState, RequestOutcome, RaftEffect, Role } from "./effect.ts";
import type { Entry, ServerId } from "./entry.ts";
import { EntryLog } from "./entry-log.ts";
import { type EntryRun, packEntries, unpackEntries } from "./entry-run.ts";
import type { RequestId } from "./event.ts";
import type { Leadership } from "./leadership.ts";
import type { Message, SnapshotDescription } from "./message.ts";
import type { RaftOptions, RecoveredState } from "./options.ts";
import { Tally } from "./quorum.ts";
import { SyncWatch, Writes } from "./writes.ts";

/**
 * An election campaign: the number of its round, the answers so far, and the write that makes the candidate's own vote
 * durable.
 */
export interface Campaign {
  readonly round: number;
  readonly tally: Tally;
  readonly ownVoteEpoch: number;
}

/** A snapshot that is being received. */
export interface IncomingSnapshot {
  readonly snapshot: SnapshotDescription;
  /** The term of the leader that began to send the snapshot. */
  readonly term: number;
  nextOffset: number;
  isSaving: boolean;
}

interface Writing {
  readonly truncateAfter?: number;
  readonly reset?: { readonly index: number; readonly term: number };
  readonly runs?: readonly EntryRun[];
}

/** The state of one server (paper figure 2, "State"), and the effects that the current step has produced so far. */
export class Server {
  readonly id: ServerId;
  readonly options: RaftOptions;
  readonly log: EntryLog;
  readonly configurations: ConfigurationHistory;
  readonly writes: Writes;
  readonly syncWatch = new SyncWatch();
  readonly buggify: Buggify;

  nowMs = 0;
  effects: RaftEffect[] = [];

  term: number;
  vote: ServerId | undefined;
  mustReach: number;
  #isHardStateDirty = false;

  role: Role = "follower";
  leader: ServerId | undefined = undefined;
  /** The time at which the leader was last heard. Meaningful only while `leader` is known. */
  heardMs = 0;
  electionAtMs = 0;
  commitIndex: number;
  appliedIndex: number;
  appliedSinceReleaseBytes = 0;
  snapshot: SnapshotDescription | undefined;
  incoming: IncomingSnapshot | undefined = undefined;
  campaign: Campaign = { round: 0, tally: new Tally(), ownVoteEpoch: 0 };
  leadership: Leadership | undefined = undefined;

  /**
   * True when the log on disk does not reach the snapshot, so that it must be emptied and continue after the snapshot.
   */
  readonly needsReset: boolean;

  constructor(options: RaftOptions, recovered: RecoveredState) {
    this.id = options.id;
    this.options = options;
    this.buggify = options.buggify ?? neverBuggify;
    this.term = recovered.hardState.term;
    this.vote = recovered.hardState.vote;
    this.mustReach = recovered.hardState.mustReach;
    this.snapshot = recovered.snapshot;
    const base = baseOf(recovered);
    this.needsReset = base.needsReset;
    this.log = new EntryLog(base.index, base.term);
    this.configurations = new ConfigurationHistory(base.index, recovered.snapshot?.configuration ?? { members: [] });
    this.append(packEntries(base.entries));
    this.writes = new Writes(this.log.lastIndex);
    this.commitIndex = base.index;
    this.appliedIndex = base.index;
    assert(this.term >= this.log.lastTerm, "the hard state is older than the log");
  }

  /** The election timeout. */
  get electionMs(): number {
    return this.options.timing.electionMs;
  }

  /** Adds entries to the log in memory. A configuration among them takes effect at once (thesis §4.1). */
  append(runs: readonly EntryRun[]): void {
    for (const run of runs) {
      this.log.append(run);
      if (run.kind === "configuration") for (const entry of unpackEntries([run])) this.configurations.append(entry);
    }
  }

  emit(effect: RaftEffect): void {
    this.effects.push(effect);
  }

  send(message: Message): void {
    this.emit({ type: "send", term: this.term, index: this.log.lastIndex, epoch: this.writes.epoch, message });
  }

  /** Sends a message once everything written so far is durable. Use it for messages that describe the log. */
  sendAfterWrites(message: Message): void {
    this.saveHardState();
    this.#sendAfter(this.writes.epoch, message);
  }

  /** Sends a message once the term and the vote are durable. Use it for messages that do not describe the log. */
  sendAfterHardState(message: Message): void {
    this.saveHardState();
    this.#sendAfter(this.writes.hardStateEpoch, message);
  }

  #sendAfter(epoch: number, message: Message): void {
    if (this.writes.isDurable(epoch)) this.send(message);
    else this.writes.hold(epoch, message);
  }

  setTerm(term: number, vote: ServerId | undefined): void {
    assert(term >= this.term, "the term never decreases (paper §5.1)");
    assert(term > this.term || this.vote === undefined || this.vote === vote, "one vote per term (paper §5.2)");
    if (term === this.term && vote === this.vote) return;
    this.term = term;
    this.vote = vote;
    this.#isHardStateDirty = true;
  }

  /** Lets this server vote again, now that a leader has replicated the log to it past the entries that it had lost. */
  clearMustReach(): void {
    this.mustReach = 0;
    this.#isHardStateDirty = true;
  }

  saveHardState(): void {
    if (this.#isHardStateDirty) this.persist({});
  }

  /** Asks the service to write to disk. If the hard state has changed, it is part of the write. */
  persist(writing: Writing): void {
    const hardState: HardState | undefined = this.#isHardStateDirty
      ? { term: this.term, vote: this.vote, mustReach: this.mustReach }
      : undefined;
    this.#isHardStateDirty = false;
    const index = this.log.lastIndex;
    const term = this.log.lastTerm;
    const epoch = this.writes.begin(index, term, this.nowMs, hardState !== undefined);
    this.emit({
      type: "persist",
      term,
      index,
      epoch,
      hardState,
      truncateAfter: writing.truncateAfter,
      reset: writing.reset,
      runs: writing.runs ?? [],
    });
  }

  reply(id: RequestId, outcome: RequestOutcome): void {
    this.emit({ type: "reply", term: this.term, index: this.log.lastIndex, epoch: this.writes.epoch, id, outcome });
  }

  /** Picks a random new timeout between T and 1.5 T, where T is the election timeout (paper §5.2). */
  resetElectionTimer(): void {
    const spreadMs = this.options.random.below(Math.floor(this.electionMs / 2) + 1);
    this.electionAtMs = this.nowMs + this.electionMs + (this.buggify("raft/election/no-spread") ? 0 : spreadMs);
  }
}

interface Base {
  readonly index: number;
  readonly term: number;
  readonly entries: readonly Entry[];
  readonly needsReset: boolean;
}

/**
 * Combines the recovered log with the recovered snapshot. If the log does not contain the snapshot's last entry, the
 * server stopped after it installed the snapshot and before it reset the log. The whole log is then out of date, and a
 * new one begins after the snapshot (paper §7, "discard the entire log").
 */
function baseOf({ snapshot, entries }: RecoveredState): Base {
  const first = entries[0];
  if (snapshot === undefined) {
    assert(first === undefined || first.index === 1, "a log without a snapshot begins at 1");
    return { index: 0, term: 0, entries, needsReset: false };
  }
  const { index, term } = snapshot;
  if (first !== undefined && first.index === index + 1) return { index, term, entries, needsReset: false };
  assert(first === undefined || first.index <= index, "there is no gap between the snapshot and the log");
  const position = entries.findIndex((entry) => entry.index === index && entry.term === term);
  return { index, term, entries: position < 0 ? [] : entries.slice(position + 1), needsReset: position < 0 };
}
