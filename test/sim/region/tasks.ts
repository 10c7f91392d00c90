import { Ages, type AllocReport, knownHealth, NamedTimers } from "#client/alloc";
import { type Allocation, hasEnded, type Job } from "#core/model";
import {
  type AllocEffect,
  AllocMachine,
  type AllocSnapshot,
  type Exit,
  judgeHealth,
  type TaskEffect,
  type TaskInput,
  taskSpec,
} from "#core/runner";
import { Violation } from "../raft/ledger.ts";
import type { Agent } from "./host.ts";
import { behaviourOf, onlyGroup } from "./jobs.ts";

const TASK = "main";
const limits = { maxKillTimeoutNs: 30e9, defaultKillSignal: "SIGTERM", localTimeZone: () => "UTC" };
const rules = { shutdownDelayNs: 0, maxRunDurationNs: 0 };

/** The process of a task. It outlives the agent, and keeps its exit status for the next agent. */
export class TaskProcess {
  readonly run: number;
  exit: Exit | undefined;
  onExit: (exit: Exit) => void = () => {};

  constructor(run: number) {
    this.run = run;
  }

  end(code: number, isReboot = false): void {
    if (!this.exit) this.onExit((this.exit = { code, signal: 0, oomKilled: false, isReboot }));
  }
}

/** The parts of an allocation that stay on the node when its agent exits. */
export interface KeptAllocation {
  allocation: Allocation;
  progress?: AllocSnapshot;
  process?: TaskProcess;
}

/**
 * Runs one allocation. The real state machines make the decisions, and this class carries them out with simulated
 * processes.
 */
export class Runner {
  readonly machine: AllocMachine;
  readonly #kept: KeptAllocation;
  readonly #agent: Agent;
  readonly #isFlaky: boolean;
  readonly #changed: () => void;
  readonly #timers: NamedTimers;
  readonly #ages: Ages;

  constructor(kept: KeptAllocation, agent: Agent, isFlaky: boolean, changed: () => void) {
    this.#kept = kept;
    this.#agent = agent;
    this.#isFlaky = isFlaky;
    this.#changed = changed;
    this.#timers = new NamedTimers(agent);
    this.#ages = new Ages(agent);
    const group = onlyGroup(this.#job);
    const specs = (group.tasks ?? []).map((task) => taskSpec(this.#job, group, task, limits));
    this.machine = new AllocMachine(specs, rules, agent.host.random, agent.nowMs(), kept.progress);
  }

  get report(): AllocReport {
    const { allocation } = this.#kept;
    const status = allocation.clientStatus === "lost" ? this.machine.statusOfLost() : this.machine.status();
    return { allocation, status, taskStates: this.machine.taskStates(), services: [] };
  }

  start(): void {
    if (this.#kept.progress) this.#carryOut(this.machine.resume(this.#agent.nowMs()));
    else if (this.#isWanted) this.#carryOut(this.machine.begin(this.#agent.nowMs()));
    if (!this.#isWanted) this.stop();
  }

  update(sent: Allocation): void {
    const known = this.#kept.allocation;
    const clientStatus = this.#isWanted || hasEnded(sent.clientStatus) ? sent.clientStatus : known.clientStatus;
    const deploymentStatus = knownHealth(known, sent, this.#agent.nowMs());
    this.#kept.allocation = { ...sent, job: sent.job ?? known.job, clientStatus, deploymentStatus };
    if (!this.#isWanted) this.stop();
    else if (sent.deploymentId !== known.deploymentId) this.#carryOut([]);
  }

  stop(): void {
    if (!this.machine.isDone) this.#carryOut(this.machine.stop(false, this.#agent.nowMs()));
  }

  /** Lets go of the task when the agent shuts down, as the real runner does. */
  detach(): void {
    this.#timers.stop();
  }

  get #job(): Job {
    return this.#kept.allocation.job as Job;
  }

  get #isWanted(): boolean {
    const { desiredStatus, clientStatus } = this.#kept.allocation;
    return desiredStatus === "run" && clientStatus !== "lost";
  }

  #feed(input: TaskInput): void {
    this.#carryOut(this.machine.step(TASK, input, this.#agent.nowMs()));
  }

  #carryOut(effects: readonly AllocEffect[]): void {
    this.#judgeHealth();
    this.#kept.progress = this.machine.snapshot();
    this.#changed();
    for (const each of effects) if (each.kind === "task") this.#act(each.effect);
  }

  #act(effect: TaskEffect): void {
    const { random } = this.#agent.host;
    if (effect.kind === "prepare")
      this.#agent.later(random.below(this.#isUnlucky() ? 3000 : 100), () => this.#feed({ kind: "prepared" }));
    else if (effect.kind === "start") this.#agent.later(random.below(20), () => this.#launch(effect.run));
    else if (effect.kind === "recover") this.#agent.later(0, () => this.#recover(effect.run));
    else if (effect.kind === "signal") this.#signal(effect.signal);
    else if (effect.kind === "disarm") this.#timers.disarm(effect.timer);
    else if (effect.kind === "arm")
      this.#timers.arm(effect.timer, effect.delayMs, () => this.#feed({ kind: "timer", timer: effect.timer }));
  }

  #launch(run: number): void {
    const { world, random } = this.#agent.host;
    const { process: earlier, allocation } = this.#kept;
    const behaviour = behaviourOf(this.#job);
    if (earlier && !earlier.exit) throw new Violation("one process", `${allocation.name} is started while it runs`);
    if (earlier?.exit?.code === 0)
      throw new Violation("finished work", `${allocation.name} starts again after its success`);
    if (behaviour === "never-start")
      return this.#feed({ kind: "start-failed", run, message: "broken", recoverable: true });
    const started = (this.#kept.process = new TaskProcess(run));
    if (this.#isUnlucky()) world.after(random.below(2000), () => started.end(1));
    else if (behaviour === "finish") world.after(random.below(2000), () => started.end(0));
    this.#watch(started);
    this.#feed({ kind: "started", run });
  }

  #recover(run: number): void {
    const found = this.#kept.process;
    if (found?.run !== run) return this.#feed({ kind: "never-started" });
    if (found.exit) return this.#feed({ kind: "exited", exit: found.exit });
    this.#watch(found);
    this.#carryOut(this.machine.recovered(TASK, this.#agent.nowMs()));
  }

  #watch(task: TaskProcess): void {
    task.onExit = (exit) => this.#agent.later(0, () => this.#feed({ kind: "exited", exit }));
  }

  #signal(signal: string): void {
    if (signal === "SIGKILL" || behaviourOf(this.#job) !== "ignore-signals") this.#kept.process?.end(143);
  }

  #isUnlucky(): boolean {
    const { world, random } = this.#agent.host;
    return this.#isFlaky && world.isHostile && random.below(4) === 0;
  }

  #judgeHealth(): void {
    const { allocation } = this.#kept;
    const { update, migrate } = onlyGroup(this.#job);
    const [wanted, before] = [allocation.deploymentId === "" ? migrate : update, allocation.deploymentStatus];
    if (!wanted || typeof before?.healthy === "boolean" || this.machine.beganAtMs === 0) return;
    const beganAtMs = Math.max(this.machine.beganAtMs, before?.timestampMs ?? 0);
    const health = judgeHealth(this.machine.tasks, wanted, beganAtMs, (atMs) => this.#ages.ageMs(atMs));
    if (health.kind === "undecided") return this.#timers.arm("health", health.afterMs, () => this.#carryOut([]));
    this.#timers.disarm("health");
    const decided = { healthy: health.kind === "healthy", timestampMs: this.#agent.nowMs(), modifyIndex: 0 };
    this.#kept.allocation = { ...allocation, deploymentStatus: { ...decided, canary: before?.canary ?? false } };
  }
}
