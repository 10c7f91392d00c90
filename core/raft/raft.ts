import { assert, unreachable } from "#core/base";
import { beginLog } from "./bootstrap.ts";
import { answerApplied, applyCommitted } from "./commit.ts";
import type { Configuration } from "./configuration.ts";
import type { RaftEffect, RejectReason, Role, RoleEffect } from "./effect.ts";
import { countOwnVote, electionTimeout, handleDisconnection } from "./election.ts";
import { ENTRY_BYTES_MAX, type ServerId } from "./entry.ts";
import type { RaftEvent, RequestId } from "./event.ts";
import type { Leadership } from "./leadership.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { leaderTick, settleMembership, startReadRound } from "./leading.ts";
import { changeMembership } from "./membership.ts";
import type { Message, SnapshotDescription } from "./message.ts";
import type { RaftOptions, RecoveredState } from "./options.ts";
import { receive } from "./receive.ts";
import { advanceCommit, appendAsLeader } from "./replication.ts";
import { releaseApplied } from "./retention.ts";
import { Server } from "./server.ts";
import { handleChunkSaved, handleSnapshotReceived, handleSnapshotSaved } from "./snapshot-receiving.ts";
import { handleChunkLoaded } from "./snapshot-sending.ts";
import { beginTransfer } from "./transfer.ts";

/** The state that a server reports to status pages, autopilot and tests. */
export interface RaftStatus {
  readonly id: ServerId;
  readonly role: Role;
  readonly term: number;
  readonly vote: ServerId | undefined;
  readonly leader: ServerId | undefined;
  readonly established: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly durableIndex: number;
  /** Entries up to this index are no longer in memory. */
  readonly baseIndex: number;
  /** The last entry that the latest snapshot contains, or 0 without a snapshot. */
  readonly snapshotIndex: number;
  readonly snapshotTerm: number;
  readonly mustReach: number;
  readonly configuration: Configuration;
  readonly configurationIndex: number;
  /** Milliseconds since this server heard from the leader, or 0 on the leader itself. */
  readonly lastContactMs: number | undefined;
  readonly followers: readonly FollowerStatus[];
}

export interface FollowerStatus {
  readonly id: ServerId;
  readonly matchIndex: number;
  readonly lastContactMs: number;
  readonly mode: "probe" | "replicate" | "snapshot";
}

/** One server of a Raft cluster. Everything it does happens in `start` and `step`. */
export class Raft {
  readonly #server: Server;
  #armedAtMs: number | undefined = undefined;
  #isPostponed = false;
  #announced: RoleEffect | undefined = undefined;

  constructor(options: RaftOptions, recovered: RecoveredState) {
    this.#server = new Server(options, recovered);
  }

  /** Starts the server and returns its first effects. */
  start(nowMs: number): readonly RaftEffect[] {
    const server = this.#server;
    server.nowMs = nowMs;
    server.resetElectionTimer();
    if (isOnlyVoter(server)) server.electionAtMs = nowMs;
    if (server.needsReset) server.persist({ reset: { index: server.log.baseIndex, term: server.log.lastTerm } });
    return this.#finish();
  }

  /** Processes one event and returns the effects to carry out, in order. `nowMs` comes from a monotonic clock. */
  step(event: RaftEvent, nowMs: number): readonly RaftEffect[] {
    const server = this.#server;
    assert(nowMs >= server.nowMs, "time never goes backwards");
    server.nowMs = nowMs;
    this.#dispatch(event);
    return this.#finish();
  }

  get role(): Role {
    return this.#server.role;
  }

  get term(): number {
    return this.#server.term;
  }

  get commitIndex(): number {
    return this.#server.commitIndex;
  }

  /** The latest snapshot that is durable on this server. */
  get snapshot(): SnapshotDescription | undefined {
    return this.#server.snapshot;
  }

  get lastIndex(): number {
    return this.#server.log.lastIndex;
  }

  /** The voters of the latest configuration in this server's log. */
  get voters(): readonly ServerId[] {
    return this.#server.configurations.voters;
  }

  get configuration(): Configuration {
    return this.#server.configurations.current;
  }

  status(): RaftStatus {
    const server = this.#server;
    return {
      id: server.id,
      role: server.role,
      term: server.term,
      vote: server.vote,
      leader: server.leader,
      established: isEstablished(server),
      commitIndex: server.commitIndex,
      appliedIndex: server.appliedIndex,
      lastIndex: server.log.lastIndex,
      lastTerm: server.log.lastTerm,
      durableIndex: server.writes.durableIndex,
      baseIndex: server.log.baseIndex,
      snapshotIndex: server.snapshot?.index ?? 0,
      snapshotTerm: server.snapshot?.term ?? 0,
      mustReach: server.mustReach,
      configuration: server.configurations.current,
      configurationIndex: server.configurations.index,
      lastContactMs: lastContact(server),
      followers: [...(server.leadership?.progress.values() ?? [])].map((progress) => ({
        id: progress.id,
        matchIndex: progress.matchIndex,
        lastContactMs: server.nowMs - progress.contactMs,
        mode: progress.mode,
      })),
    };
  }

  /**
   * Returns the configuration that a snapshot at `index` must carry. The entry at `index` must be applied and must not
   * be older than the latest snapshot.
   */
  configurationAt(index: number): Configuration {
    return this.#server.configurations.at(index);
  }

  /** Returns the time for which the oldest write has waited for this server's disk, or 0 if none waits. */
  diskWaitMs(nowMs: number): number {
    return this.#server.writes.waitMs(nowMs);
  }

  /** Returns the term of an entry that is still in memory, or of the last entry that was released. */
  termAt(index: number): number | undefined {
    return this.#server.log.termAt(index);
  }

  /**
   * Returns a string that describes all state on which this server's next step depends, leaving out time. A state-space
   * search uses the string to recognize a state that it has seen before.
   */
  fingerprint(): string {
    return fingerprintOf(this.#server);
  }

  #dispatch(event: RaftEvent): void {
    const server = this.#server;
    switch (event.type) {
      case "timer":
        return this.#timer();
      case "bootstrap":
        return beginLog(server, event.configuration);
      case "message":
        return receive(server, event.message);
      case "disconnected":
        return handleDisconnection(server, event.from);
      case "propose":
        return this.#asLeader(event.id, (leadership) => propose(server, leadership, event.id, event.commands));
      case "read":
        return this.#asLeader(event.id, (leadership) => read(server, leadership, event.id));
      case "durable":
        return durable(server, event.epoch, event.index, event.term);
      case "change-membership":
        return this.#asLeader(event.id, (leadership) => changeMembership(server, leadership, event.id, event.change));
      case "transfer-leadership":
        return this.#asLeader(event.id, (leadership) => beginTransfer(server, leadership, event.id, event.to));
      case "snapshot-saved":
        return handleSnapshotSaved(server, event.snapshot);
      case "chunk-loaded": {
        const progress = server.leadership?.progress.get(event.to);
        if (progress) handleChunkLoaded(server, progress, event.snapshotId, event.offset, event.data);
        return;
      }
      case "chunk-saved":
        return handleChunkSaved(server, event.snapshotId, event.nextOffset);
      case "snapshot-received":
        return handleSnapshotReceived(server, event.snapshotId);
      default:
        return unreachable(event, "raft event");
    }
  }

  #asLeader(id: RequestId, run: (leadership: Leadership) => void): void {
    if (this.#server.leadership !== undefined) run(this.#server.leadership);
    else reject(this.#server, id, "not-leader");
  }

  /**
   * If the timer fires more than a tenth of the election timeout late, this process was suspended or busy, and
   * heartbeats may be waiting unread. The server therefore processes the waiting input first, and only then decides
   * whether the leader is silent.
   */
  #timer(): void {
    const server = this.#server;
    if (this.#armedAtMs === undefined || server.nowMs < this.#armedAtMs) return;
    const lateMs = server.nowMs - this.#armedAtMs;
    this.#armedAtMs = undefined;
    if (!this.#isPostponed && lateMs > server.electionMs / 10) {
      this.#isPostponed = true;
      this.#arm(server.nowMs, true);
      return;
    }
    this.#isPostponed = false;
    if (server.leadership !== undefined) leaderTick(server, server.leadership);
    else if (server.nowMs >= server.electionAtMs) electionTimeout(server);
  }

  #finish(): readonly RaftEffect[] {
    const server = this.#server;
    server.saveHardState();
    applyCommitted(server);
    if (server.leadership !== undefined) {
      startReadRound(server, server.leadership);
      answerApplied(server, server.leadership);
      settleMembership(server, server.leadership);
    }
    releaseApplied(server);
    this.#announce();
    const dueMs = nextDueMs(server);
    if (this.#armedAtMs === undefined || dueMs < this.#armedAtMs) this.#arm(dueMs, false);
    const { effects } = server;
    server.effects = [];
    return effects;
  }

  #arm(atMs: number, afterInput: boolean): void {
    const server = this.#server;
    this.#armedAtMs = atMs;
    server.emit({
      type: "timer",
      term: server.term,
      index: server.log.lastIndex,
      epoch: server.writes.epoch,
      atMs,
      afterInput,
    });
  }

  #announce(): void {
    const server = this.#server;
    const established = isEstablished(server);
    const { role, term, leader } = server;
    const last = this.#announced;
    if (last?.role === role && last.term === term && last.leader === leader && last.established === established) return;
    const { lastIndex: index } = server.log;
    this.#announced = { type: "role", term, index, epoch: server.writes.epoch, role, leader, established };
    server.emit(this.#announced);
  }
}

function isOnlyVoter(server: Server): boolean {
  const { voters } = server.configurations;
  return voters.length === 1 && voters[0] === server.id;
}

function isEstablished(server: Server): boolean {
  return server.leadership !== undefined && server.appliedIndex >= server.leadership.noopIndex;
}

function lastContact(server: Server): number | undefined {
  if (server.role === "leader") return 0;
  return server.leader === undefined ? undefined : server.nowMs - server.heardMs;
}

function nextDueMs(server: Server): number {
  const { leadership } = server;
  if (leadership === undefined) return server.electionAtMs;
  return Math.min(leadership.heartbeatAtMs, leadership.transfer?.deadlineMs ?? Number.POSITIVE_INFINITY);
}

function reject(server: Server, id: RequestId, reason: RejectReason): void {
  server.reply(id, { type: "rejected", reason, leader: server.leader });
}

function propose(server: Server, leadership: Leadership, id: RequestId, commands: readonly Uint8Array[]): void {
  assert(commands.length > 0, "a proposal has at least one command");
  const { uncommittedEntriesMax, uncommittedBytesMax } = server.options;
  if (leadership.transfer !== undefined) return reject(server, id, "transferring");
  if (commands.some((command) => command.length > ENTRY_BYTES_MAX)) return reject(server, id, "too-large");
  if (server.log.lastIndex - server.appliedIndex + commands.length > uncommittedEntriesMax)
    return reject(server, id, "too-many");
  if (leadership.uncommittedBytes > uncommittedBytesMax) return reject(server, id, "too-many");
  const firstIndex = server.log.lastIndex + 1;
  leadership.proposals.push({ id, firstIndex, lastIndex: firstIndex + commands.length - 1 });
  appendAsLeader(server, leadership, "command", commands);
}

function read(server: Server, leadership: Leadership, id: RequestId): void {
  if (leadership.reads.size >= server.options.readsMax) return reject(server, id, "too-many");
  leadership.reads.add(id);
}

function durable(server: Server, epoch: number, index: number, term: number): void {
  const tookMs = server.writes.confirm(epoch, index, term, server.nowMs);
  if (tookMs === undefined) return;
  const p99Ms = server.syncWatch.record(tookMs, server.electionMs / 10, server.nowMs);
  for (const message of server.writes.releasable()) if (!isOutdated(server, message)) server.send(message);
  countOwnVote(server);
  if (server.leadership !== undefined) advanceCommit(server, server.leadership);
  if (p99Ms === undefined) return;
  const { electionMs } = server;
  server.emit({ type: "slow-sync", term: server.term, index, epoch, p99Ms, electionMs });
}

/**
 * Whether a held message must be dropped. An acknowledgement from an earlier term may be about entries that have been
 * replaced since then.
 */
function isOutdated(server: Server, message: Message): boolean {
  return message.type === "append-response" && message.term < server.term;
}
