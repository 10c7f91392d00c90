import { assert, err, type Logger, ok, Prng, type Result } from "#core/base";
import { type Command, encodeCommand, type Outcome, StateMachine } from "#core/fsm";
import type { Evaluation } from "#core/model";
import type { Decision } from "#core/scheduler";
import { Store } from "#core/store";
import { Leader, type LeaderOptions, type NodeChange, nodeEvaluations, SilenceWitness } from "#server/leader";
import { NodeChanges, Nodes } from "#server/nodes";
import { PlanApplier, SchedulingLock, Worker, type WorkerPorts } from "#server/worker";
import { soundPlan } from "./plan-checker.ts";
import { ManualTime } from "#test/clients";

const options: LeaderOptions = {
  heartbeatMinTtlMs: 10_000,
  heartbeatGraceMs: 10_000,
  heartbeatsPerSecondMax: 50,
  failoverHeartbeatTtlMs: 60_000,
  garbageIntervalMs: 3_600_000,
  garbage: { evaluationAgeMs: 0, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 },
  trackedVersions: 6,
};

interface HeldWrite {
  readonly apply: () => void;
  readonly refuse: () => void;
}

/**
 * Runs a leader with a real state machine and without a log. Through `plans`, the test decides what happens to the
 * commands that write plans, update evaluations, and change the status of nodes or remove them. They are applied at
 * once, refused, or held back until the test calls `release` or `lose`.
 */
export class ManualLeader {
  readonly clock = new ManualTime();
  readonly random = new Prng(5);
  readonly logged: string[] = [];
  readonly witness = new SilenceWitness(this.clock);
  readonly leader: Leader;
  readonly nodes: Nodes;
  readonly nodeChanges: NodeChanges;
  readonly commands: Command[] = [];
  plans: "applied" | "held" | "refused" = "applied";
  /** The time for which the leader is told that its log has kept a write waiting. */
  writeWaitMs = 0;
  /** Checks a plan while the state is still the one from which it was made. */
  onPlan: (decision: Decision) => void = (decision) => soundPlan(this.store, decision);
  onPropose: (command: Command) => void = () => {};
  /** Receives the errors that workers log. By default they fail the test, because workers catch what `onPlan` throws. */
  onWorkerError: (text: string) => void = (text) => assert(false, text);
  readonly #machine = new StateMachine(new Store());
  readonly #applier: PlanApplier;
  readonly #workers: readonly Worker[];
  readonly #held: HeldWrite[] = [];
  #index = 0;

  constructor(workers = 1) {
    const logger: Logger = { log: (_level, message) => void this.logged.push(message), child: () => logger };
    const { clock, random, witness } = this;
    const common = { store: () => this.store, propose: (command: Command) => this.propose(command), clock, random };
    const workReady = (): void => this.#workers.forEach((worker) => worker.wake());
    const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    const writeWaitMs = (): number => this.writeWaitMs;
    this.leader = new Leader({ ...common, workReady, writeWaitMs, nextTurn, witness, timers: clock, logger }, options);
    this.#applier = new PlanApplier({ ...common, logger, endUnderway: (id) => this.nodes.endUnderway(id) });
    const ports: WorkerPorts = {
      ...common,
      logger: {
        ...logger,
        log: (level, message, fields) =>
          level === "error" ? this.onWorkerError(`${message}: ${JSON.stringify(fields)}`) : logger.log(level, message),
      },
      schedulingLock: new SchedulingLock(),
      nextTurn,
      inFlight: () => this.#applier.inFlight(),
      submit: (plan) => this.#submit(plan),
      dequeue: (types) => this.leader.dequeue(types),
      holds: (delivery) => this.leader.holds(delivery),
      ack: (delivery) => this.leader.ack(delivery),
      nack: (delivery) => this.leader.nack(delivery),
    };
    this.#workers = Array.from({ length: workers }, () => new Worker(ports));
    const evaluationsOfNode = (nodeId: string, change?: NodeChange): Evaluation[] =>
      nodeEvaluations(this.store, nodeId, this, change);
    this.nodeChanges = new NodeChanges({ ...common, nodeEvaluations: evaluationsOfNode });
    this.nodes = new Nodes({
      ...common,
      heard: (nodeId) => this.leader.heard(nodeId),
      nodeEvaluations: evaluationsOfNode,
      after: (delayMs, run) => void clock.after(delayMs, run),
      afterInput: (run) => void clock.after(0, run),
      current: () => Promise.resolve(ok(undefined)),
      isLeading: () => this.leader.isLeading,
    });
  }

  get store(): Store {
    return this.#machine.store;
  }

  /** Applies the commands that were held back, in their order. */
  release(): void {
    for (const { apply } of this.#held.splice(0)) apply();
  }

  /** Refuses the commands that were held back, as if the server had lost its leadership. */
  lose(): void {
    for (const { refuse } of this.#held.splice(0)) refuse();
  }

  propose(command: Command): Promise<Result<{ readonly index: number; readonly outcome: Outcome }>> {
    this.commands.push(command);
    this.onPropose(command);
    const isPlan = ["planResult", "evaluationUpdate", "nodeStatusUpdate", "nodeDeregister"].includes(command.name);
    if (!isPlan || this.plans === "applied") return Promise.resolve(this.#apply(command));
    const refusal = err("no_leader", "No cluster leader");
    if (this.plans === "refused") return Promise.resolve(refusal);
    return new Promise((resolve) =>
      this.#held.push({ apply: () => resolve(this.#apply(command)), refuse: () => resolve(refusal) }),
    );
  }

  /**
   * Submits a plan. It is passed to `onPlan` only if the state has not changed since the worker began to make it.
   */
  #submit(plan: Parameters<PlanApplier["submit"]>[0]): ReturnType<PlanApplier["submit"]> {
    const isCurrent = plan.snapshotIndex === this.store.lastIndex;
    if (isCurrent) this.onPlan(plan.decision);
    return this.#applier.submit(plan);
  }

  #apply(command: Command): Result<{ readonly index: number; readonly outcome: Outcome }> {
    const index = ++this.#index;
    const context = { timeMs: this.clock.nowMs(), seed: 1, requestId: "" };
    const { changes, outcome } = this.#machine.apply(index, encodeCommand(command, context));
    this.witness.changed(this.store, changes);
    this.#applier.applied(changes);
    this.leader.changed(changes);
    this.nodes.changed(changes);
    return outcome.ok ? ok({ index, outcome: outcome.value }) : outcome;
  }
}
