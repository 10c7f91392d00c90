import {
  assert,
  type Clock,
  err,
  type Failure,
  FailureError,
  failureOf,
  type Logger,
  noLeader,
  type Random,
  type Result,
  type Timers,
  unreachable,
} from "#core/base";
import {
  type Applied,
  type Command,
  encodeCommand,
  entryTypeOf,
  knownEntryTypes,
  type PersistedState,
} from "#core/fsm";
import {
  type Configuration,
  type Entry,
  ENTRY_BYTES_MAX,
  type MembershipChange,
  type Message,
  type PersistEffect,
  type Raft,
  type RaftEffect,
  type RaftEvent,
  type RaftStatus,
  type ReplyEffect,
  type RoleEffect,
  type SnapshotDescription,
} from "#core/raft";
import type { ChangeSet, Store } from "#core/store";
import { ApplyQueue } from "./apply-queue.ts";
import {
  Proposals,
  restoreInProgress,
  type Settle,
  tooLargeWrite,
  tooManyWrites,
  tooNewWrite,
  uncertainWrite,
  type Written,
} from "./proposals.ts";
import { RaftTimer } from "./raft-timer.ts";
import type { Replication } from "./replication.ts";
import { Requests } from "./requests.ts";
import type { SnapshotHead } from "./snapshot-format.ts";
import { type SnapshotPort, type SnapshotRules, Snapshots } from "./snapshots.ts";

/** The state machine to which committed entries are applied. */
export interface Machine {
  /** The current state. A restore replaces it. */
  readonly store: Store;
  apply(index: number, bytes: Uint8Array): Applied;
}

/** The part of the write-ahead log that consensus uses. */
export interface LogPort {
  append(effect: PersistEffect): void;
  release(before: number): void;
}

export interface ConsensusPorts {
  readonly log: LogPort;
  readonly snapshots: SnapshotPort;
  /** Sends messages and snapshots to other servers. A server that will never have peers can omit it. */
  readonly replication?: Replication;
  readonly freeze: (store: Store) => PersistedState;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Calls `run` after all input that has already arrived (`setImmediate`). */
  readonly afterInput: (run: () => void) => void;
  /** Called when the state can no longer be trusted, so that the process must stop. */
  readonly stop: (reason: Failure) => void;
}

/** Whether this server is the leader, and whether it may write yet. */
export interface Leadership {
  readonly isLeader: boolean;
  readonly isEstablished: boolean;
  readonly leader: string | undefined;
}

/**
 * The maximum number of commands in one proposal. If one turn of the event loop produces more, the first ones are
 * proposed at once, so that the disk is busy while the rest is encoded. Each proposal costs every server a sync.
 */
const GATHERED_MAX = 2048;
/**
 * The maximum total size of unanswered writes. Raft has its own limit, but it counts entries only until they are
 * committed, not until they are applied.
 */
const OPEN_BYTES_MAX = 64 * 1024 * 1024;

const shuttingDown = err("unavailable", "the server is shutting down");
const NO_LEADERSHIP: Leadership = { isLeader: false, isEstablished: false, leader: undefined };

/** Runs Raft on this server: proposes writes, carries out Raft's effects, and applies committed entries. */
export class Consensus {
  readonly #raft: Raft;
  readonly #machine: Machine;
  readonly #ports: ConsensusPorts;
  readonly #applying: ApplyQueue;
  readonly #snapshots: Snapshots;
  readonly #timer: RaftTimer;
  readonly #events: RaftEvent[] = [];
  readonly #proposals = new Proposals();
  readonly #applyListeners: ((changes: ChangeSet) => void)[] = [];
  readonly #roleListeners: ((leadership: Leadership) => void)[] = [];
  readonly #restoreListeners: (() => void)[] = [];
  readonly #requests = new Requests();
  readonly #awaitCurrent: (() => void)[] = [];
  #gathered: Uint8Array[] = [];
  #waiting: Settle[] = [];
  #nextRequest = 1;
  #isStepping = false;
  #isStopped = false;
  #isRestoring = false;
  #leadership = NO_LEADERSHIP;
  #latestRole: RoleEffect | undefined = undefined;
  /** The last entry that the state machine has applied. Raft may already have handed out later ones. */
  #applied: Pick<Entry, "index" | "term">;
  #isCurrent = false;
  #contactAtMs = 0;
  #allowedTypes: ReadonlySet<number> | undefined = undefined;

  constructor(raft: Raft, machine: Machine, ports: ConsensusPorts, rules: SnapshotRules) {
    this.#raft = raft;
    this.#machine = machine;
    this.#ports = ports;
    this.#applied = raft.snapshot ?? { index: 0, term: 0 };
    const { clock, afterInput, snapshots, timers, logger } = ports;
    this.#applying = new ApplyQueue({ clock, afterInput, apply: (entry) => this.#applyOrStop(entry) });
    this.#timer = new RaftTimer(ports, () => this.#timerFired());
    this.#snapshots = new Snapshots(
      {
        snapshots,
        timers,
        logger,
        freeze: () => this.#freeze(),
        saved: (snapshot) => this.#step({ type: "snapshot-saved", snapshot }),
      },
      rules,
      raft.snapshot,
    );
  }

  get store(): Store {
    return this.#machine.store;
  }

  get configuration(): Configuration {
    return this.#raft.configuration;
  }

  get leadership(): Leadership {
    return this.#leadership;
  }

  /** The time since this server last led or heard from a leader. Unlike in `status()`, it is never undefined. */
  get lastContactMs(): number {
    return this.#leadership.isLeader ? 0 : Math.round(this.#ports.clock.monotonicMs() - this.#contactAtMs);
  }

  /** Returns the status from Raft, except that `appliedIndex` is the last entry that the state machine has applied. */
  status(): RaftStatus {
    return { ...this.#raft.status(), appliedIndex: this.#applied.index };
  }

  /**
   * Resolves once this server has applied every entry that was committed before it started. Until then, the state is
   * out of date. The server knows which entries these are as soon as the first entry of the latest term is committed.
   */
  current(): Promise<void> {
    return this.#isCurrent ? Promise.resolve() : new Promise((resolve) => this.#awaitCurrent.push(resolve));
  }

  start(): void {
    this.#isStepping = true;
    for (const effect of this.#raft.start(this.#ports.clock.monotonicMs())) this.#carryOut(effect);
    this.#isStepping = false;
    this.#drain();
  }

  /** Stops Raft and fails all open requests. Resolves once no snapshot is being written any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer.cancel();
    this.#applying.clear();
    this.#proposals.abandon(shuttingDown);
    this.#requests.abandon(shuttingDown);
    await this.#snapshots.stop();
  }

  /**
   * Registers a listener that is called for every applied command, with the rows that it has changed. The call happens
   * before the next command is applied, so the listener sees the state exactly as this command has left it.
   */
  onApplied(listener: (changes: ChangeSet) => void): void {
    this.#applyListeners.push(listener);
  }

  onLeadership(listener: (leadership: Leadership) => void): void {
    this.#roleListeners.push(listener);
  }

  /** Registers a listener that is called when a snapshot has replaced `store`. No changed rows are reported for that. */
  onRestored(listener: () => void): void {
    this.#restoreListeners.push(listener);
  }

  receive(message: Message): void {
    // Messages that arrive before `start` can be dropped, because the sender will repeat them.
    if (this.#latestRole === undefined) return;
    this.#step({ type: "message", message });
    if (this.#leadership.isLeader || message.from === this.#leadership.leader)
      this.#contactAtMs = this.#ports.clock.monotonicMs();
    if (!this.#isCurrent && message.type === "heartbeat") this.#applying.afterwards(() => this.#noteCaughtUp());
  }

  disconnected(from: string): void {
    if (from === this.#leadership.leader) this.#step({ type: "disconnected", from });
  }

  /** Writes the first configuration of a cluster to an empty log. */
  bootstrap(configuration: Configuration): void {
    this.#step({ type: "bootstrap", configuration });
  }

  /** Asks a quorum to confirm that this server leads. Resolves once the state contains all writes before this call. */
  readIndex(): Promise<Result<number>> {
    return this.#request({ type: "read", id: this.#nextRequest++ });
  }

  changeMembership(change: MembershipChange): Promise<Result<unknown>> {
    this.#timer.resume();
    return this.#request({ type: "change-membership", id: this.#nextRequest++, change });
  }

  async transferLeadership(to: string | undefined): Promise<Result<unknown>> {
    const result = await this.#request({ type: "transfer-leadership", id: this.#nextRequest++, to });
    if (result.ok || result.failure.code !== "no_leader" || !this.#leadership.isLeader) return result;
    return err("timeout", "the other server did not take over in time", {
      hint: "check it with `drover operator autopilot health`",
    });
  }

  /** Restricts writes to the types of entries that every server of the region can apply. */
  allowEntryTypes(types: readonly number[]): void {
    this.#allowedTypes = new Set(types);
  }

  get hasOlderServers(): boolean {
    return knownEntryTypes.some((type) => this.#allowedTypes?.has(type) === false);
  }

  /** Replaces the state with an uploaded snapshot. Writes are refused meanwhile, because they rely on the old state. */
  finishRestore(finish: Command): Promise<Result<Written>> {
    const written = this.propose(finish);
    this.#isRestoring = true;
    return written.finally(() => (this.#isRestoring = false));
  }

  /** Tells Raft that everything up to `epoch` is on disk. */
  durable(epoch: number, index: number, term: number): void {
    this.#step({ type: "durable", epoch, index, term });
  }

  /** Writes a command. Resolves once it has been applied, with the answer of the state machine. */
  propose(command: Command, requestId = ""): Promise<Result<Written>> {
    const { clock, random } = this.#ports;
    if (this.#allowedTypes?.has(entryTypeOf(command)) === false) return Promise.resolve(tooNewWrite(command));
    return this.proposeEntry(encodeCommand(command, { timeMs: clock.nowMs(), seed: random.below(2 ** 32), requestId }));
  }

  /** Writes an entry that is already encoded. Its bytes must not change after this. */
  proposeEntry(bytes: Uint8Array): Promise<Result<Written>> {
    if (this.#isRestoring) return Promise.resolve(restoreInProgress);
    // Raft accepts or refuses all commands of a turn together, so an oversized one must not be among them.
    if (bytes.length > ENTRY_BYTES_MAX) return Promise.resolve(tooLargeWrite);
    return new Promise((settle) => {
      this.#waiting.push(settle);
      this.#gathered.push(bytes);
      if (this.#gathered.length === GATHERED_MAX) this.#proposeGathered();
      else if (this.#gathered.length === 1) queueMicrotask(() => this.#proposeGathered());
    });
  }

  /** The time for which the oldest write has waited for its answer or for the disk, or 0 if there is none. */
  get writeWaitMs(): number {
    const nowMs = this.#ports.clock.monotonicMs();
    return Math.max(this.#proposals.waitMs(nowMs), this.#raft.diskWaitMs(nowMs));
  }

  /** Proposes all commands of this turn together. */
  #proposeGathered(): void {
    const commands = this.#gathered;
    const waiting = this.#waiting;
    if (commands.length === 0) return;
    this.#gathered = [];
    this.#waiting = [];
    const refusal = this.#refusal;
    if (refusal !== undefined) return waiting.forEach((settle) => settle(refusal));
    const id = this.#nextRequest++;
    const bytes = commands.reduce((sum, command) => sum + command.length, 0);
    this.#proposals.add({ id, bytes, waiting, sinceMs: this.#ports.clock.monotonicMs() }, this.#raft.lastIndex);
    this.#step({ type: "propose", id, commands });
  }

  get #refusal(): Result<never> | undefined {
    if (this.#isStopped) return shuttingDown;
    return this.#proposals.bytes > OPEN_BYTES_MAX ? tooManyWrites : undefined;
  }

  #request(event: Extract<RaftEvent, { readonly id: number }>): Promise<Result<number>> {
    if (this.#isStopped) return Promise.resolve(shuttingDown);
    const answered = this.#requests.add(event.id);
    this.#step(event);
    return answered;
  }

  #step(event: RaftEvent): void {
    if (this.#isStopped) return;
    this.#events.push(event);
    if (!this.#isStepping) this.#drain();
  }

  /**
   * Processes the queued events one after the other. An event that an effect causes waits until the current step is
   * complete.
   */
  #drain(): void {
    this.#isStepping = true;
    for (let event = this.#events.shift(); event !== undefined; event = this.#events.shift()) {
      for (const effect of this.#raft.step(event, this.#ports.clock.monotonicMs())) this.#carryOut(effect);
    }
    this.#isStepping = false;
  }

  #carryOut(effect: RaftEffect): void {
    switch (effect.type) {
      case "persist":
        return this.#ports.log.append(effect);
      case "release":
        // The log on disk must reach back to the older snapshot, in case the newest one cannot be read at the next
        // start.
        return this.#ports.log.release(Math.min(effect.before, this.#snapshots.previousIndex + 1));
      case "apply":
        return this.#applying.apply(effect.runs);
      case "reply":
        return this.#reply(effect);
      case "role":
        return this.#changeRole(effect);
      case "timer":
        return this.#timer.arm(effect);
      case "take-snapshot":
        return this.#snapshots.take();
      case "slow-sync":
        return this.#warnSlowDisk(effect.p99Ms, effect.electionMs);
      case "send":
        return this.#replication.send(effect.message);
      case "restore":
        return this.#restore(effect.snapshot);
      case "load-chunk":
        return void this.#replication.loadChunk(effect).then((event) => this.#chunkLoaded(event));
      case "save-chunk":
        return void this.#replication.saveChunk(effect).then((event) => this.#step(event));
      default:
        return unreachable(effect, "raft effect");
    }
  }

  get #replication(): Replication {
    assert(this.#ports.replication !== undefined, "a server with peers can replicate");
    return this.#ports.replication;
  }

  #chunkLoaded(event: RaftEvent): void {
    // Replace a lost snapshot file now. Otherwise, the follower would have to wait until the next snapshot is due.
    if (event.type === "chunk-loaded" && !event.data && event.snapshotId === this.#raft.snapshot?.id)
      this.#snapshots.replaceLost();
    this.#step(event);
  }

  /**
   * Installs the leader's snapshot. The queued entries are then never applied one by one, so their results are unknown
   * and their callers get a failure.
   */
  #restore(snapshot: SnapshotDescription): void {
    this.#applying.clear();
    this.#proposals.abandon(uncertainWrite);
    this.#requests.abandon(noLeader);
    const restored = this.#replication.restore(snapshot);
    if (!restored.ok) return this.#ports.stop(restored.failure);
    this.#applied = snapshot;
    this.#snapshots.installed(snapshot);
    for (const listener of this.#restoreListeners) listener();
  }

  #noteCaughtUp(): void {
    if (this.#applied.term !== this.#raft.term) return;
    this.#isCurrent = true;
    for (const resolve of this.#awaitCurrent.splice(0)) resolve();
  }

  #applyOrStop(entry: Entry): void {
    try {
      this.#apply(entry);
    } catch (error) {
      if (error instanceof FailureError) this.#ports.stop(failureOf(error));
      throw error;
    }
  }

  #apply(entry: Entry): void {
    const { index, kind, data } = entry;
    if (kind === "command") {
      const { outcome, changes } = this.#machine.apply(index, data);
      this.#proposals.applied(index, changes.index, outcome);
      if (outcome.ok && outcome.value.restored) this.#announceRestore();
      else for (const listener of this.#applyListeners) listener(changes);
    }
    this.#applied = entry;
    this.#snapshots.applied(data.length);
  }

  /**
   * Tells the listeners that the state was restored. A leader stops its duties and starts them again with the restored
   * state, as if it had just been elected.
   */
  #announceRestore(): void {
    const role = this.#leadership.isEstablished ? this.#latestRole : undefined;
    if (role) this.#announce({ ...role, established: false });
    this.#isRestoring = false;
    for (const listener of this.#restoreListeners) listener();
    if (role) this.#announce(role);
  }

  #freeze(): { readonly head: SnapshotHead; readonly state: PersistedState } {
    const { index, term } = this.#applied;
    const configuration = this.#raft.configurationAt(index);
    return { head: { index, term, configuration }, state: this.#ports.freeze(this.#machine.store) };
  }

  /** Answers a request. A success waits until the entries that it depends on are applied. A refusal does not wait. */
  #reply(effect: ReplyEffect): void {
    const { type } = effect.outcome;
    if (type === "committed" || type === "readable") this.#applying.afterwards(() => this.#answer(effect));
    else this.#answer(effect);
  }

  #answer(effect: ReplyEffect): void {
    this.#proposals.answer(effect);
    this.#requests.answer(effect);
  }

  /**
   * Announces a change of the leadership. A leader is established once it has applied everything from before its term.
   * A loss of leadership is announced at once.
   */
  #changeRole(effect: RoleEffect): void {
    if (this.#latestRole?.role === "leader" && effect.role !== "leader") this.#timer.resume();
    this.#latestRole = effect;
    if (!effect.established) return this.#announce(effect);
    this.#applying.afterwards(() => {
      if (this.#latestRole === effect) this.#announce(effect);
    });
  }

  #announce({ role, established, leader }: RoleEffect): void {
    const isLeader = role === "leader";
    this.#leadership = { isLeader, isEstablished: isLeader && established, leader };
    for (const listener of this.#roleListeners) listener(this.#leadership);
    this.#isCurrent ||= this.#leadership.isEstablished;
    if (this.#isCurrent) for (const resolve of this.#awaitCurrent.splice(0)) resolve();
  }

  /** Passes the timer to Raft, unless this is a leader without followers, which idles until the membership changes. */
  #timerFired(): void {
    const { role, followers } = this.#raft.status();
    if (role !== "leader" || followers.length > 0) this.#step({ type: "timer" });
  }

  #warnSlowDisk(p99Ms: number, electionMs: number): void {
    const message =
      "the disk of the Raft log is slow, which can cause a change of leader; raise raft_multiplier or use a faster disk";
    this.#ports.logger.log("warn", message, { p99Ms, electionMs });
  }
}
