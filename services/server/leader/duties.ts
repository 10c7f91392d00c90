import {
  failureOf,
  type Logger,
  ok,
  type Random,
  type Result,
  type TimerHandle,
  type Timers,
  uuidFrom,
} from "#core/base";
import { DeploymentWatcher } from "#core/deployment";
import { Drainer } from "#core/drain";
import {
  defaultSchedulerConfiguration,
  type Evaluation,
  isEvaluationOver,
  isSilent,
  newEvaluation,
  type Node,
  type SchedulerConfiguration,
} from "#core/model";
import {
  BlockedEvaluations,
  Broker,
  type GarbageRules,
  Heartbeats,
  heartbeatTtlMs,
  Launches,
  roomGainOf,
  roomGainOfAll,
  type Silence,
  silenceOf,
} from "#core/pipeline";
import type { ChangeSet } from "#core/store";
import { AbsenceDates } from "./absence-dates.ts";
import { ClockJumps } from "./clock-jumps.ts";
import { collectGarbage, type GarbagePorts } from "./collect-garbage.ts";
import { evaluationParts, proposeWith } from "./evaluation-writes.ts";
import { LogStall } from "./log-stall.ts";
import { nodeEvaluations } from "./node-evaluations.ts";
import type { SilenceWitness } from "./silence-witness.ts";

const TICK_MS = 250;
/** If a tick is later than this, the process was suspended or overloaded, and could not receive heartbeats. */
const PAUSE_MS = 1000;
/** The pause before the leader tries again to mark a node as down, if that could not be written. */
const LOSE_AGAIN_MS = 5000;
/** The maximum time that one tick spends on silent nodes. Each such node needs an evaluation for each of its jobs. */
const LOSE_SLICE_MS = 3;
const MINUTE_MS = 60_000;

export interface LeaderOptions {
  readonly heartbeatMinTtlMs: number;
  readonly heartbeatGraceMs: number;
  readonly heartbeatsPerSecondMax: number;
  /** The time that every node has to send a heartbeat after a change of leader. */
  readonly failoverHeartbeatTtlMs: number;
  /** The settings for a region that has none yet. */
  readonly schedulerDefaults?: SchedulerConfiguration | undefined;
  readonly garbageIntervalMs: number;
  readonly garbage: GarbageRules;
  /** The setting `server.job_tracked_versions`. */
  readonly trackedVersions: number;
  /** Returns the memory that the jobs of all namespaces may use together. */
  readonly jobBytesMax?: () => number;
}

export interface LeaderPorts extends GarbagePorts {
  /** Called when there may be an evaluation to process. */
  readonly workReady: () => void;
  readonly witness: SilenceWitness;
  /** Returns the time for which the oldest unanswered write to the log has waited. */
  readonly writeWaitMs: () => number;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

/** The duties of the leader during one term. */
export class Duties {
  readonly broker: Broker;
  readonly absenceDates: AbsenceDates;
  readonly #blocked = new BlockedEvaluations();
  readonly #heartbeats = new Heartbeats();
  readonly #launches = new Launches();
  readonly #deployments: DeploymentWatcher;
  readonly #drainer: Drainer;
  readonly #ports: LeaderPorts;
  readonly #options: LeaderOptions;
  readonly #jumps: ClockJumps;
  readonly #stall = new LogStall();
  #timer: TimerHandle | undefined;
  #lastTickMs: number;
  #nextGarbageMs: number;
  #nextConflictsMs: number;
  #isCollecting = false;
  /** Evaluations that could not be written yet. */
  #unwritten: Evaluation[] = [];

  constructor(ports: LeaderPorts, options: LeaderOptions, previousClockOriginMs: number | undefined) {
    this.#ports = ports;
    this.#options = options;
    this.broker = new Broker(() => uuidFrom(ports.random));
    this.absenceDates = new AbsenceDates(ports, previousClockOriginMs);
    this.#jumps = new ClockJumps(ports.clock, previousClockOriginMs);
    this.#drainer = new Drainer(ports.random);
    const { trackedVersions } = options;
    this.#deployments = new DeploymentWatcher(
      ports.store(),
      { random: ports.random, trackedVersions },
      ports.clock.nowMs(),
    );
    const nowMs = ports.clock.monotonicMs();
    this.#lastTickMs = nowMs;
    this.#nextGarbageMs = nowMs + options.garbageIntervalMs;
    this.#nextConflictsMs = nowMs + MINUTE_MS;
  }

  /** Loads the open evaluations and the nodes from the state, and starts the ticks. */
  start(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const store = this.#ports.store();
    if (store.regionId === "")
      void this.#ports.propose({ name: "regionFound", payload: { regionId: uuidFrom(this.#ports.random) } });
    const configuration = this.#options.schedulerDefaults;
    if (configuration && !store.schedulerConfiguration) {
      const payload = { configuration, enforceIndex: true, checkIndex: defaultSchedulerConfiguration().modifyIndex };
      void this.#ports.propose({ name: "schedulerConfigure", payload });
    }
    for (const evaluation of store.openEvaluations()) this.#take(evaluation);
    // A node may have gained room just before the previous leader stopped, so retry the blocked evaluations.
    this.#retry(this.#blocked.unblock(roomGainOfAll(store), store));
    for (const node of store.nodes.values())
      this.#heartbeats.renew(node.id, isSilent(node.status) ? nowMs : nowMs + this.#options.failoverHeartbeatTtlMs);
    this.#launches.start(store);
    this.#inheritDeadlines();
    this.#tick();
    this.#ports.workReady();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  changed(changes: ChangeSet): void {
    this.#attempt("following rollouts", () => this.#deployments.changed(this.#ports.store(), changes));
    this.#attempt("following drains", () => this.#drainer.changed(this.#ports.store(), changes));
    for (const { table, id, kind, namespace, jobId } of changes.rows) {
      if (table === "evals" && kind === "upsert") this.#evaluationChanged(id);
      else if (table === "evals") this.#evaluationDeleted({ id, namespace, jobId: jobId ?? "" });
      else if (table === "nodes" && kind === "delete") this.#heartbeats.forget(id);
      else if (table === "periodic_launch")
        this.#attempt(`finding the next launch of ${id}`, () =>
          this.#launches.update(this.#ports.store(), namespace, id, this.#ports.clock.nowMs()),
        );
    }
    const store = this.#ports.store();
    const gain = roomGainOf(store, changes);
    if (gain) this.#retry(this.#blocked.unblock(gain, store));
    this.#retry(this.#blocked.unblockByQuota(changes, store));
    // A worker that is woken in vain takes a turn away from other background work, such as applying entries.
    if (this.broker.readyCount > 0) this.#ports.workReady();
  }

  heard(nodeId: string): number {
    const { heartbeatMinTtlMs: minTtlMs, heartbeatsPerSecondMax: maxPerSecond, heartbeatGraceMs } = this.#options;
    const ttlMs = heartbeatTtlMs(this.#ports.store().nodes.size, { minTtlMs, maxPerSecond });
    const spreadMs = ttlMs + this.#ports.random.below(Math.ceil(ttlMs) + 1);
    this.#heartbeats.renew(nodeId, this.#ports.clock.monotonicMs() + spreadMs + heartbeatGraceMs);
    return spreadMs;
  }

  /**
   * Runs `act`, and logs any exception instead of throwing it. An exception caused by the stored state would otherwise
   * crash the server after every start.
   */
  #attempt(what: string, act: () => void): void {
    try {
      act();
    } catch (error) {
      this.#ports.logger.log("error", `${what} failed because of a bug`, { reason: failureOf(error).message });
    }
  }

  /** Acknowledges an evaluation. It is queued again if it is pending, for example because it was just unblocked. */
  finish(id: string, token: string): void {
    this.broker.ack(id, token);
    const stored = this.#ports.store().evaluations.get(id);
    if (stored?.status === "pending") this.#take(stored);
    this.#cancelNeedless();
  }

  /** Marks evaluations as canceled if a newer one of the same job has made them unnecessary. */
  #cancelNeedless(): void {
    const needless = this.broker.takeCancelled();
    if (needless.length === 0) return;
    const statusDescription = "canceled after more recent eval was processed";
    void this.#write(needless.map((evaluation) => ({ ...evaluation, status: "canceled" as const, statusDescription })));
  }

  #evaluationChanged(id: string): void {
    const evaluation = this.#ports.store().evaluations.get(id);
    if (evaluation) this.#take(evaluation);
  }

  #evaluationDeleted(evaluation: Pick<Evaluation, "id" | "namespace" | "jobId">): void {
    this.broker.withdraw(evaluation);
    this.#blocked.forget(evaluation);
  }

  #take(evaluation: Evaluation): void {
    if (evaluation.status === "blocked") return this.#block(evaluation);
    if (isEvaluationOver(evaluation)) return this.broker.withdraw(evaluation);
    const { clock } = this.#ports;
    // If the clock was ahead when the evaluation was created, `waitUntilMs` is too late, so count from `createTimeMs`.
    const { waitUntilMs, createTimeMs } = evaluation;
    const untilMs = waitUntilMs > 0 ? waitUntilMs - Math.max(clock.nowMs(), createTimeMs) : 0;
    const delayMs = Math.max(0, untilMs, evaluation.waitNs / 1_000_000);
    // An evaluation without a delay considers the whole job again now, so an older one no longer has to wait for room.
    if (delayMs === 0) this.#blocked.untrack(evaluation.namespace, evaluation.jobId);
    this.broker.enqueue(evaluation, clock.monotonicMs(), delayMs);
  }

  #block(evaluation: Evaluation): void {
    const { duplicates, missedRoom } = this.#blocked.block(evaluation, this.#ports.store());
    const statusDescription = `existing blocked evaluation exists for job ${JSON.stringify(evaluation.jobId)}`;
    if (duplicates.length > 0)
      void this.#write(duplicates.map((each) => ({ ...each, status: "canceled" as const, statusDescription })));
    if (missedRoom) void this.#write([{ ...evaluation, status: "pending" }]);
  }

  #retry(evaluations: readonly Evaluation[]): void {
    if (evaluations.length > 0)
      void this.#write(evaluations.map((evaluation) => ({ ...evaluation, status: "pending" as const })));
  }

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const lateMs = nowMs - this.#lastTickMs - TICK_MS;
    this.#lastTickMs = nowMs;
    this.#followClock();
    if (lateMs > PAUSE_MS) this.#excusePause(lateMs);
    if (this.#stall.check(this.#ports) || lateMs > PAUSE_MS) this.#postponeDeadlines();
    this.#writeAgain();
    this.#failExhausted(this.broker.tick(nowMs).exhausted);
    void this.absenceDates.correct();
    const areDatesValid = this.absenceDates.areValid();
    const isDone = !areDatesValid || this.#loseSilent(nowMs);
    void this.#launchDue();
    this.#attempt("continuing rollouts", () => this.#continueDeployments());
    this.#attempt("continuing drains", () => this.#continueDrains());
    this.#retry(this.#blocked.unblockUnusedQuota(this.#ports.store(), nowMs >= this.#nextConflictsMs));
    if (nowMs >= this.#nextConflictsMs) {
      this.#nextConflictsMs = nowMs + MINUTE_MS;
      this.#retry(this.#blocked.unblockConflicts());
      this.#retry(this.#blocked.unblockAfterCollection(this.#ports.store()));
    }
    this.#cancelNeedless();
    if (areDatesValid && nowMs >= this.#nextGarbageMs) {
      this.#nextGarbageMs = nowMs + this.#options.garbageIntervalMs;
      void this.#collectGarbage();
    }
    this.#ports.workReady();
    this.#timer = this.#ports.timers.after(isDone ? TICK_MS : 0, () => this.#tick());
  }

  /**
   * Handles overdue nodes for one slice of time, and returns false if more may be left. Many can be overdue at once,
   * because a new leader gives all nodes the same deadline.
   */
  #loseSilent(nowMs: number): boolean {
    do {
      const [nodeId] = this.#heartbeats.expire(nowMs, 1);
      if (nodeId === undefined) return true;
      void this.#lose(nodeId);
    } while (this.#ports.clock.monotonicMs() < nowMs + LOSE_SLICE_MS);
    return false;
  }

  #inheritDeadlines(): void {
    const { clock, store } = this.#ports;
    const aheadMs = this.#jumps.takeMs();
    this.#postponeDeadlines();
    if (aheadMs === 0) return;
    this.#deployments.clockChanged(store(), clock.nowMs());
    this.#drainer.clockReplaced(store(), aheadMs, clock.nowMs());
  }

  #followClock(): void {
    const { clock, store } = this.#ports;
    const jumpMs = this.#jumps.takeMs();
    if (jumpMs === 0) return;
    this.#ports.logger.log("warn", "the clock of this server has jumped, so deadlines and launches are planned again", {
      jumpMs: Math.round(jumpMs),
    });
    this.#launches.start(store());
    this.#deployments.clockChanged(store(), clock.nowMs());
    this.#drainer.clockChanged(store(), jumpMs);
  }

  /** Launches the periodic jobs whose time has come. If that fails, the next tick tries again. */
  async #launchDue(): Promise<void> {
    const { clock, store } = this.#ports;
    const due = this.#launches.takeDue(store(), clock.nowMs(), this.#options.jobBytesMax?.());
    if (due.length === 0) return;
    const launches = due.map((launch) => ({ ...launch, evaluationId: uuidFrom(this.#ports.random) }));
    const written = await this.#ports.propose({ name: "periodicLaunches", payload: { launches } });
    if (written.ok) return;
    this.#launches.putBack(due);
    this.#ports.logger.log("warn", "periodic jobs could not be launched yet", { reason: written.failure.message });
  }

  /** Gives all nodes more time, because they may have sent heartbeats while this process was suspended. */
  #excusePause(lateMs: number): void {
    this.#ports.logger.log("warn", "this server was suspended, so its nodes get more time to report", {
      pauseMs: Math.round(lateMs),
    });
    this.#heartbeats.postpone(lateMs, this.#options.heartbeatGraceMs);
  }

  /** Keeps rollouts and drains from acting on a state in which the latest reports are missing. */
  #postponeDeadlines(): void {
    this.#deployments.postpone(this.#ports.clock.nowMs());
    this.#drainer.postpone(this.#ports.store(), this.#ports.clock.nowMs());
  }

  /** Ends or promotes the deployments whose time has come or whose allocations have changed. */
  #continueDeployments(): void {
    const { store, clock, propose } = this.#ports;
    for (const write of this.#deployments.tick(store(), clock.nowMs()))
      void propose(write.command).then(({ ok }) => this.#deployments.written(write, ok, clock.nowMs()));
  }

  /** Moves the allocations that may leave their draining nodes now. */
  #continueDrains(): void {
    const { store, clock, propose } = this.#ports;
    const commands = this.#drainer.tick(store(), clock.nowMs());
    if (commands.length === 0) return;
    const writes = commands.map((command) =>
      command.name !== "allocationMigration"
        ? propose(command)
        : proposeWith(propose, command.payload.evaluations ?? [], (evaluations) => ({
            name: "allocationMigration",
            payload: { ...command.payload, evaluations },
          })),
    );
    void Promise.all(writes).then((written) =>
      this.#drainer.written(
        written.every(({ ok }) => ok),
        clock.nowMs(),
      ),
    );
  }

  async #collectGarbage(): Promise<void> {
    if (this.#isCollecting) return;
    this.#isCollecting = true;
    const collected = await collectGarbage(this.#ports, this.#options.garbage);
    this.#isCollecting = false;
    if (!collected.ok)
      this.#ports.logger.log("warn", "garbage could not be collected", { reason: collected.failure.message });
  }

  #failExhausted(exhausted: readonly Evaluation[]): void {
    if (exhausted.length === 0) return;
    const nowMs = this.#ports.clock.nowMs();
    const failed = exhausted.map((evaluation) => ({
      ...evaluation,
      status: "failed" as const,
      statusDescription: "evaluation reached delivery limit (3)",
    }));
    const followUps = exhausted.map((evaluation) => this.#followUp(evaluation, nowMs));
    void this.#write([...failed, ...followUps]);
  }

  #followUp(evaluation: Evaluation, nowMs: number): Evaluation {
    const waitMs = MINUTE_MS + this.#ports.random.below(5 * MINUTE_MS);
    const { jobId, jobModifyIndex, id: previousEval } = evaluation;
    const origin = { id: uuidFrom(this.#ports.random), nowMs };
    const known = { jobModifyIndex, previousEval, waitNs: waitMs * 1_000_000 };
    return newEvaluation({ ...evaluation, id: jobId }, "failed-follow-up", origin, known);
  }

  /**
   * Handles a node that has missed its heartbeat. If allocations with a `disconnect` block wait for it, this method
   * runs again when the next waiting time expires. A new status of the node restarts that of `stop_on_client_after`.
   */
  async #lose(nodeId: string): Promise<void> {
    const store = this.#ports.store();
    const node = store.nodes.get(nodeId);
    if (!node) return;
    const nowMs = this.#ports.clock.nowMs();
    const silence = silenceOf(store, nodeId, nowMs);
    const isNoted = node.status === "down" || node.status === silence.status;
    const written = await (isNoted ? this.#endAbsences(silence) : this.#noteSilence(node, silence));
    if (this.#heartbeats.has(nodeId)) return;
    const nextEndMs = silence.nextEndMs ?? silenceOf(this.#ports.store(), nodeId, nowMs).nextEndMs;
    const againMs = written.ok ? nextEndMs && Math.max(TICK_MS, nextEndMs - nowMs) : LOSE_AGAIN_MS;
    if (againMs !== undefined) this.#heartbeats.renew(nodeId, this.#ports.clock.monotonicMs() + againMs);
  }

  /** Changes the status of a silent node, and creates evaluations for the jobs that have allocations on it. */
  #noteSilence({ id: nodeId, status: before }: Node, { status }: Silence): Promise<Result<unknown>> {
    const isFirst = before !== "disconnected";
    if (isFirst) this.#ports.logger.log("warn", "node missed its heartbeat", { nodeId });
    const message = isFirst ? "Node heartbeat missed" : "Node did not come back in time";
    const event = { message, subsystem: "Cluster", details: null, timestampMs: 0, createIndex: 0 };
    const { propose, store } = this.#ports;
    const evaluatedIndex = store().lastIndex;
    return proposeWith(propose, nodeEvaluations(store(), nodeId, this.#ports), (evaluations) => ({
      name: "nodeStatusUpdate",
      payload: { nodeId, status, event, evaluations, evaluatedIndex },
    }));
  }

  /** Lets the scheduler replace the allocations that have waited long enough for their node. */
  async #endAbsences({ overdue }: Silence): Promise<Result<unknown>> {
    const { clock, random, propose } = this.#ports;
    const evaluations = [...overdue].map((job) =>
      newEvaluation(
        job,
        "max-disconnect-timeout",
        { id: uuidFrom(random), nowMs: clock.nowMs() },
        { jobModifyIndex: job.jobModifyIndex },
      ),
    );
    for (const part of evaluationParts(evaluations)) {
      const written = await propose({ name: "evaluationUpdate", payload: { evaluations: part } });
      if (!written.ok) return written;
    }
    return ok(undefined);
  }

  /** Writes evaluations. If that fails, for example because the disk is full, the next tick tries again. */
  async #write(all: readonly Evaluation[]): Promise<void> {
    const writes = evaluationParts(all).map(async (evaluations) => {
      const written = await this.#ports.propose({ name: "evaluationUpdate", payload: { evaluations } });
      if (!written.ok) this.#unwritten.push(...evaluations);
    });
    await Promise.all(writes);
  }

  #writeAgain(): void {
    const { evaluations } = this.#ports.store();
    const isCurrent = ({ id, modifyIndex }: Evaluation): boolean => {
      const stored = evaluations.get(id);
      return stored === undefined || stored.modifyIndex === modifyIndex;
    };
    const current = this.#unwritten.filter(isCurrent);
    this.#unwritten = [];
    if (current.length > 0) void this.#write(current);
  }
}
