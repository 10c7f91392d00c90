import { noLeader, type Result } from "#core/base";
import type { ChangeSet, Store } from "#core/store";
import type { Telemetry } from "#core/telemetry";
import type { Consensus } from "#server/consensus";
import { defaultGarbageRules, Leader, type LeaderOptions, SilenceWitness } from "#server/leader";
import { SchedulingMeter, TraceLinks } from "#server/telemetry";
import { PlanApplier, type PlanApplierPorts, Schedulers, SchedulingLock, type WorkerPorts } from "#server/worker";
import type { AgentOptions } from "./options.ts";
import { schedulerDefaults } from "./scheduler-defaults.ts";
import { jobBytesMax, trackedJobVersions } from "./job-limits.ts";
import type { Machine } from "./machine.ts";

const notLeading = Promise.resolve(noLeader);

interface Term {
  readonly leader: Leader;
  readonly applier: PlanApplier;
  readonly meter: SchedulingMeter | undefined;
}

type Log = Pick<Consensus, "store" | "propose" | "writeWaitMs">;
type Ports = Pick<Machine, "clock" | "timers" | "random" | "logger"> & {
  readonly afterInput: (run: () => void) => void;
  readonly endUnderway?: PlanApplierPorts["endUnderway"];
  /** Undefined in the simulator, which records no metrics. */
  readonly telemetry?: Telemetry;
};

/**
 * Runs the parts that only the leader needs: its duties, the workers and the plan applier. They are created anew for
 * each term. Work that outlasts its term keeps the store with which it began, and can write nothing, even if this
 * server leads again by then.
 */
export class LeaderPart {
  readonly schedulers: Schedulers;
  readonly traceLinks: TraceLinks | undefined;
  readonly #options: LeaderOptions;
  readonly #log: Log;
  readonly #ports: Ports;
  readonly #witness: SilenceWitness;
  #term: Term | undefined;

  constructor(settings: AgentOptions["settings"], log: Log, ports: Ports) {
    this.#options = leaderOptions(settings);
    this.#log = log;
    this.#ports = ports;
    this.#witness = new SilenceWitness(ports.clock);
    this.loaded();
    this.schedulers = new Schedulers(ports);
    this.traceLinks = ports.telemetry?.tracer && new TraceLinks(ports.telemetry.tracer);
    ports.telemetry?.metrics.addCollector(() => this.#term?.meter?.gauges() ?? []);
  }

  get backlog(): number {
    return this.#term?.leader.backlog ?? 0;
  }

  lead(isLeading: boolean, previousClockOriginMs?: number): void {
    if (isLeading === (this.#term !== undefined)) return;
    this.#term?.leader.lead(false);
    this.#term = isLeading ? this.#newTerm(this.#log.store) : undefined;
    if (!isLeading) this.schedulers.start(undefined);
    this.#term?.leader.lead(true, previousClockOriginMs);
  }

  /** Must be called when a snapshot has replaced the state. */
  loaded(): void {
    this.#witness.loaded(this.#log.store);
  }

  /** Passes on the changes of an applied entry. Must be called before anything else looks at the resources of nodes. */
  changed(changes: ChangeSet): void {
    this.#witness.changed(this.#log.store, changes);
    this.#term?.applier.applied(changes);
    this.#term?.meter?.changed(changes);
    this.#term?.leader.changed(changes);
  }

  /** Records a sign of life from a node. Returns the time in milliseconds until its next heartbeat is due. */
  heard(nodeId: string): number {
    return this.#term?.leader.heard(nodeId) ?? this.#options.heartbeatMinTtlMs;
  }

  collectGarbage(): Promise<Result<unknown>> {
    return this.#term?.leader.collectGarbage() ?? notLeading;
  }

  #newTerm(state: Store): Term {
    const { clock, timers, random, logger, telemetry, afterInput, endUnderway } = this.#ports;
    const store = (): Store => state;
    const propose: Log["propose"] = (command) => (this.#term === term ? this.#log.propose(command) : notLeading);
    const workReady = (): void => this.schedulers.wake();
    const nextTurn = (): Promise<void> => new Promise(afterInput);
    const writeWaitMs = (): number => this.#log.writeWaitMs;
    const leaderPorts = { store, propose, workReady, nextTurn, clock, timers, random, logger: logger.child("leader") };
    const term: Term = {
      leader: new Leader({ ...leaderPorts, witness: this.#witness, writeWaitMs }, this.#options),
      applier: new PlanApplier({ store, propose, endUnderway, random, logger: logger.child("plans") }),
      meter: telemetry && new SchedulingMeter(telemetry, this.traceLinks, state),
    };
    const ports = workerPorts(term, store, this.#ports);
    this.schedulers.start(term.meter?.around(ports) ?? ports);
    return term;
  }
}

function workerPorts({ leader, applier }: Term, store: () => Store, ports: Ports): WorkerPorts {
  const { clock, random, logger, afterInput } = ports;
  return {
    store,
    clock,
    random,
    logger: logger.child("worker"),
    schedulingLock: new SchedulingLock(),
    nextTurn: () => new Promise(afterInput),
    inFlight: () => applier.inFlight(),
    submit: (plan) => applier.submit(plan),
    dequeue: (types) => leader.dequeue(types),
    holds: (delivery) => leader.holds(delivery),
    ack: (delivery) => leader.ack(delivery),
    nack: (delivery) => leader.nack(delivery),
  };
}

function leaderOptions({ server = {} }: AgentOptions["settings"]): LeaderOptions {
  return {
    heartbeatMinTtlMs: server.min_heartbeat_ttl ?? 10_000,
    heartbeatGraceMs: server.heartbeat_grace ?? 10_000,
    heartbeatsPerSecondMax: server.max_heartbeats_per_second ?? 50,
    failoverHeartbeatTtlMs: server.failover_heartbeat_ttl ?? 300_000,
    schedulerDefaults: schedulerDefaults(server),
    garbageIntervalMs: server.job_gc_interval ?? 300_000,
    trackedVersions: trackedJobVersions(server),
    jobBytesMax,
    garbage: {
      evaluationAgeMs: server.eval_gc_threshold ?? defaultGarbageRules.evaluationAgeMs,
      batchEvaluationAgeMs: server.batch_eval_gc_threshold ?? defaultGarbageRules.batchEvaluationAgeMs,
      jobAgeMs: server.job_gc_threshold ?? defaultGarbageRules.jobAgeMs,
      nodeAgeMs: server.node_gc_threshold ?? defaultGarbageRules.nodeAgeMs,
      deploymentAgeMs: server.deployment_gc_threshold ?? defaultGarbageRules.deploymentAgeMs,
    },
  };
}
