import { assert, failureOf, type Logger, meansOutOfFiles, meansOutOfSpace } from "#core/base";
import { isBatchJob, isSystemJob } from "#core/model";
import {
  type AllocMachine,
  type EventDraft,
  events,
  type Exit,
  isSuccess,
  type TaskEffect,
  type TaskInput,
  type TaskMachine,
  type TaskTimer,
} from "#core/runner";
import type { Driver, ExitTime, RunWatcher, StartResult } from "#client/driver/contract";
import { TaskSockets } from "#client/sockets";
import { allocPlaces, taskPlaces } from "#client/task";
import type { TaskTemplates } from "#client/template";
import { untilAborted } from "#client/waiting";
import { absentDriver } from "./absent-driver.ts";
import type { AllocEnvironment, GroupInJob, TaskInJob } from "./contract.ts";
import { HeldRequests } from "./driver-absence.ts";
import type { Setbacks } from "./exit-order.ts";
import type { HookResult, TaskContext, TaskControl, TaskHook } from "./hooks/contract.ts";
import { combined, type HookRunner } from "./hooks/hook-runner.ts";
import { hookList } from "./hooks/list.ts";
import { resumeHooks } from "./hooks/takeover.ts";
import { activeTemplates } from "./hooks/templates.ts";
import type { SharedRun } from "./hooks/shared-run.ts";
import { KillSignals } from "./kill-signals.ts";
import { launchRequest, lostVariables, ownerOf, scopeOf, validate } from "./launch.ts";
import type { NamedTimers } from "./named-timers.ts";
import type { AllocProxies } from "./proxies.ts";
import { rulesOf } from "./rules.ts";
import { runIdOf, runPrefixOf } from "./run-ids.ts";
import type { AllocStore } from "./store.ts";
import { watchdogInputs } from "./watchdog-kill.ts";

/**
 * A shared abort reason. Without it, every call of `abort` would create an exception with a stack trace, which is slow.
 */
const TASK_IS_OVER = new DOMException("The task is ending", "AbortError");

const RECOVER_EVERY_MS = 1_000;
const NO_ROOM = {
  message: "the node cannot record that the task runs; its disk may be full, and the agent's log has the reason",
  recoverable: true,
};

/** The parts of an allocation's runner that its tasks use. */
export interface TaskHost {
  readonly environment: AllocEnvironment;
  readonly store: AllocStore;
  readonly logger: Logger;
  readonly timers: NamedTimers;
  readonly setbacks: Setbacks;
  readonly hooks: HookRunner;
  readonly allocHooks: SharedRun;
  readonly proxies: AllocProxies;
  readonly machine: Pick<AllocMachine, "tasks" | "taskStates" | "isStopping">;
  inJob(): GroupInJob;
  feed(task: string, input: TaskInput): void;
  recovered(task: string): void;
}

/** Carries out the decisions of one task's state machine, using the task's hooks and its driver. */
export class TaskRunner implements TaskControl {
  readonly #machine: TaskMachine;
  readonly #host: TaskHost;
  /** Aborts when the task will not be started again by this agent. */
  #ending = new AbortController();
  #starting: AbortController | undefined;
  readonly #waitingForRun: ((runId: string | undefined) => void)[] = [];
  readonly #sockets = new TaskSockets();
  readonly #resources: Disposable[] = [];
  #released: Promise<void> = Promise.resolve();
  readonly #killSignals: KillSignals;
  readonly #held: HeldRequests;
  /** A failure that a hook has reported when the task may already have exited. */
  #lateFailure: EventDraft | undefined;
  /** A run that may already have a process, which only its start can find. */
  #adoptedRun: number | undefined;
  #isUnsure = false;
  #isDetached = false;

  constructor(machine: TaskMachine, host: TaskHost) {
    this.#machine = machine;
    this.#host = host;
    const armTimeout = (delayMs: number): void => this.#arm("kill", delayMs);
    this.#killSignals = new KillSignals({ machine, task: this, host, armTimeout });
    this.#held = new HeldRequests({
      task: this,
      timers: host.environment.timers,
      liveRunId: () => (machine.hasProcess ? this.runId(machine.run) : undefined),
      ending: () => this.#ending.signal,
      note: (event) => this.#note(event),
    });
  }

  get name(): string {
    return this.#machine.spec.name;
  }

  get templates(): TaskTemplates | undefined {
    return activeTemplates(this.#ending.signal);
  }

  get driver(): Driver {
    const { driver } = this.#inJob().task;
    return this.#host.environment.drivers.get(driver) ?? absentDriver(driver);
  }

  /** Whether an earlier agent started the task, and it is not known yet whether it still runs. */
  get isUnsure(): boolean {
    return this.#isUnsure;
  }

  /**
   * Whether the task has exited and its state machine does not know that yet. After the agent was suspended, its timers
   * and the messages of the servers may be handled before an exit that happened long ago.
   */
  get hasUnreportedExit(): boolean {
    return this.unreportedExitTimeMs !== undefined;
  }

  get unreportedExitTimeMs(): ExitTime | undefined {
    const run = this.#machine.liveRun;
    if (run === undefined) return undefined;
    return this.#host.setbacks.heldExitTimeMs(this) ?? this.driver.exitTimeMs?.(this.runId(run));
  }

  get canFinishWork(): boolean {
    const { stage, leader, restart } = this.#machine.spec;
    return (stage === "main" || leader) && !restart.onSuccess;
  }

  get isAllocationEnding(): boolean {
    const { machine } = this.#host;
    return machine.isStopping || [...machine.tasks].some(({ state }) => state.failed);
  }

  get hasStarted(): boolean {
    return (this.#machine.state.startedAtMs ?? 0) > 0;
  }

  /** Resolves when the driver has removed the last run that it was told to forget. */
  get released(): Promise<void> {
    return this.#released;
  }

  runId(run: number): string {
    return runIdOf(this.#allocId, this.name, run);
  }

  /**
   * The run that may have a process. The next run is claimed before it starts, because a task whose progress was lost
   * finds its old process only after its hooks have run.
   */
  get claimedRun(): string {
    const { run, phase, hasProcess } = this.#machine;
    return this.runId(hasProcess || phase === "starting" ? run : run + 1);
  }

  /** Makes a task that knows of no run continue with the latest of its runs among `runIds`, if there is one. */
  adopt(runIds: readonly string[]): void {
    if (this.#machine.run > 0) return;
    const prefix = runPrefixOf(this.#allocId, this.name);
    const runs = runIds.filter((id) => id.startsWith(prefix)).map((id) => Number(id.slice(prefix.length)));
    this.#machine.continueWith(Math.max(1, ...runs.filter(Number.isSafeInteger)));
    if (runs.length > 0) this.#adoptedRun = this.#machine.run + 1;
  }

  running(): Promise<string | undefined> {
    return new Promise((resolve) => {
      this.#waitingForRun.push(resolve);
      this.follow();
    });
  }

  /** Does nothing if the task has already exited, because finished work would run again. Its restart policy decides. */
  restart(reason: string, isFailure = false): Promise<void> {
    return this.#held.unlessExited("restart", () => this.#feed({ kind: "restart", reason, isFailure }));
  }

  /** An exit that came first is handled first, so that finished work does not count as failed. */
  fail(event: EventDraft): void {
    this.#host.setbacks.add(this, () => {
      this.#lateFailure ??= event;
      if (this.canFinishWork) void this.#held.unlessExited("stop", () => this.#failNow());
      else if (!this.hasUnreportedExit) this.#failNow();
    });
  }

  #failNow(): void {
    const event = this.#lateFailure;
    this.#lateFailure = undefined;
    if (event) this.#feed({ kind: "fail", event });
  }

  keepOpen(resource: Disposable): void {
    this.#resources.push(resource);
    if (this.#machine.isDead || this.#isDetached) this.#closeResources();
  }

  #closeResources(): void {
    for (const resource of this.#resources.splice(0)) resource[Symbol.dispose]();
  }

  /** Tells hooks and the driver about the state that the task has reached. */
  follow(): void {
    const { isEnding, isDead, phase, run } = this.#machine;
    const isOver = isEnding || isDead || this.#isDetached;
    if (isOver) this.#ending.abort(TASK_IS_OVER);
    // A finished task runs again when all tasks of the allocation are restarted.
    else if (this.#ending.signal.aborted) this.#ending = new AbortController();
    if (isOver) this.#starting?.abort(TASK_IS_OVER);
    if (isDead || this.#isDetached) this.#closeResources();
    if (isDead) this.#host.environment.vault?.release(this.#allocId, this.name);
    if (!isOver && phase !== "running") return;
    for (const resolve of this.#waitingForRun.splice(0)) resolve(isOver ? undefined : this.runId(run));
  }

  detach(): void {
    this.#isDetached = true;
    this.follow();
  }

  carryOut(effect: TaskEffect): void {
    const { timers } = this.#host;
    switch (effect.kind) {
      case "prepare":
        return void this.#prepare();
      case "start":
        return void (this.#needsConfirmation(effect.run) ? this.#startIfWanted(effect.run) : this.#start(effect.run));
      case "signal":
        return this.#killSignals.send(effect.run, effect.signal);
      case "recover":
        this.#isUnsure = true;
        return void this.#recover(effect.run, false);
      case "release":
        return this.#release(effect.run);
      case "arm":
        return effect.timer === "kill"
          ? void this.#killSignals.armAfterDelivery(effect.delayMs)
          : this.#arm(effect.timer, effect.delayMs);
      case "disarm":
        return timers.disarm(`${this.name}/${effect.timer}`);
    }
  }

  #arm(timer: TaskTimer, delayMs: number): void {
    this.#host.timers.arm(`${this.name}/${timer}`, delayMs, () => {
      // A kill would make a task that has ended during its delay count as interrupted. Its exit is reported next.
      if (timer !== "shutdown-delay" || !this.hasUnreportedExit) this.#feed({ kind: "timer", timer });
    });
  }

  /**
   * Lets the driver forget a run, but only once its exit is on disk. Otherwise a restarted agent could ask the driver
   * about a forgotten run, and would start the task again.
   */
  #release(run: number): void {
    const { driver } = this;
    this.#host.store.afterProgress(this.#allocId, () => {
      this.#released = driver.release(this.runId(run));
    });
  }

  async #prepare(): Promise<void> {
    this.#closeResources();
    const refusal = validate(this.#inJob(), this.#host.environment);
    if (refusal !== undefined) return this.#refuse(events.failedValidation(refusal), false);
    const prepared = await this.#runHooks();
    const { wantedCheck, turn } = this.#host.environment;
    // Asking comes before the turn, so that the waiting tasks start one at a time. `#startIfWanted` checks again.
    const willStart = prepared.ok && !this.#ending.signal.aborted;
    if (willStart && wantedCheck.isDue && this.#needsConfirmation(this.#machine.run + 1))
      await untilAborted(this.#ending.signal, wantedCheck.run());
    await turn(this.#allocId);
    if (!prepared.ok) await new Promise<void>((resolve) => this.#host.setbacks.add(this, resolve));
    if (!prepared.ok && !this.#machine.isEnding) {
      const { message, event = events.setupFailure(message), recoverable = false } = prepared.failure;
      return this.#waitsForNode(message) ? this.#feed({ kind: "postponed", event }) : this.#refuse(event, recoverable);
    }
    const lost = this.hasStarted ? [] : lostVariables(this.#inJob(), this.#host.environment);
    if (lost.length > 0) this.#note(events.driverMessage(lostMessage(lost)));
    this.#feed({ kind: "prepared" });
  }

  #refuse(event: EventDraft, recoverable: boolean): void {
    this.#feed({ kind: "prepare-failed", event, recoverable });
  }

  /**
   * Whether a start has failed through the fault of the node, and failing the allocation would do harm: it would not be
   * replaced, or its work would be repeated. Any other allocation is better off on another node. One that is stopping or
   * has failed does not wait, because it would hold up its replacement and the removal of its files.
   */
  #waitsForNode(reason: string): boolean {
    if (reason !== NO_ROOM.message && !meansOutOfSpace(reason) && !meansOutOfFiles(reason)) return false;
    if (this.isAllocationEnding) return false;
    const { job, group } = this.#host.inJob();
    const isNeverReplaced = group.reschedulePolicy?.attempts === 0 && !group.reschedulePolicy.unlimited;
    const hasRun = [...this.#host.machine.tasks].some(({ state }) => (state.startedAtMs ?? 0) > 0);
    return isSystemJob(job) || (hasRun && (isBatchJob(job) || isNeverReplaced));
  }

  async #runHooks(): Promise<HookResult> {
    const { hooks, allocHooks } = this.#host;
    const shared = await allocHooks.join({ signal: this.#ending.signal, emit: (event) => this.#note(event) });
    return shared.ok ? hooks.run(this.#neededHooks(), this.name, () => this.#hookContext()) : shared;
  }

  #neededHooks(): TaskHook[] {
    const of = this.#inJob();
    return hookList.task.filter((hook) => hook.isNeeded(of, this.#host.environment));
  }

  #hookContext(): TaskContext {
    const { environment, hooks } = this.#host;
    const of = this.#inJob();
    const places = allocPlaces(environment.allocDirectory, this.#allocId);
    const added = hooks.added(this.name);
    return {
      ...of,
      environment,
      places,
      added,
      taskPlaces: taskPlaces(places, this.name),
      sockets: this.#sockets,
      driver: this.driver,
      control: this,
      proxies: this.#host.proxies,
      signal: this.#ending.signal,
      emit: (event) => this.#note(event),
      scope: () => scopeOf(of, environment, added),
      owner: () => ownerOf(of, environment),
    };
  }

  /**
   * Whether a start could repeat work that the servers have moved elsewhere. Restarting an ordinary service cannot, and
   * a poststop task runs in any case.
   */
  #needsConfirmation(run: number): boolean {
    const { stage, restart } = this.#machine.spec;
    if (stage === "poststop" || run === this.#adoptedRun) return false;
    const isFirstStart = !this.hasStarted || this.#machine.isRewound;
    return isFirstStart || !restart.onSuccess || rulesOf(this.#host.inJob().group).isExclusive === true;
  }

  /** The check comes last, because any earlier step may have waited for a stalled disk. */
  async #startIfWanted(run: number): Promise<void> {
    const { environment, machine } = this.#host;
    if (environment.wantedCheck.isDue) await untilAborted(this.#ending.signal, environment.wantedCheck.run());
    // The stop of lost work waits while another task may have exited unnoticed.
    const isLost = this.#inJob().allocation.clientStatus === "lost" && this.#machine.spec.stage === "main";
    if (isLost && !machine.isStopping) await untilAborted(this.#ending.signal);
    if (this.#isDetached) return;
    if (!machine.isStopping && !this.#machine.isEnding) return this.#start(run);
    this.#feed({ kind: "kill" });
    this.#feed({ kind: "never-started" });
  }

  async #start(run: number): Promise<void> {
    this.#starting = new AbortController();
    const started = await this.#launch(run, this.#starting.signal);
    if (this.#machine.run === run) this.#starting = undefined;
    // If a stop is waiting for a run that has already exited, only the exit is reported, so that nothing is killed.
    if (started.ok && this.#machine.isEnding && this.driver.exitTimeMs?.(this.runId(run)) !== undefined) return;
    if (!started.ok && this.#machine.run === run && this.#waitsForNode(started.failure.message))
      return this.#feed({ kind: "postponed", event: events.driverFailure(started.failure.message) });
    if (started.ok) this.#feed({ kind: "started", run });
    else this.#host.setbacks.add(this, () => this.#feed({ kind: "start-failed", run, ...started.failure }));
  }

  /**
   * Starts a run. If something in the job makes the driver throw an error, only the task fails. An uncaught error would
   * crash the agent of every node on which the job is placed.
   */
  async #launch(run: number, signal: AbortSignal): Promise<StartResult> {
    const { environment, store, hooks, logger } = this.#host;
    if (!store.isStored(this.#allocId)) return { ok: false, failure: NO_ROOM };
    try {
      const added = hooks.added(this.name);
      const request = launchRequest(this.#inJob(), environment, this.runId(run), added);
      return await this.driver.start(combined(request, added), this.#watch(run), signal);
    } catch (error) {
      const { message } = failureOf(error);
      logger.log("error", `task ${this.name} could not be started: ${message}`, { stack: (error as Error).stack });
      return { ok: false, failure: { message: `the client cannot start the task: ${message}`, recoverable: false } };
    }
  }

  async #recover(run: number, isRepeated: boolean): Promise<void> {
    const watch = this.#watch(run);
    const recovered = await this.driver.recover(this.runId(run), watch);
    await this.#host.environment.turn(this.#allocId);
    if (watch.hasExited || this.#isDetached) return;
    if (recovered.ok) this.#recovered();
    else if (recovered.failure.code === "not_found") this.#notRecovered(recovered.failure.message);
    else this.#recoverLater(run, isRepeated, recovered.failure.message);
  }

  #recovered(): void {
    this.#isUnsure = false;
    this.#host.recovered(this.name);
    if (this.#ending.signal.aborted) return;
    const { run } = this.#machine;
    void resumeHooks(this.#neededHooks(), {
      hooks: this.#host.hooks,
      contextOf: () => this.#hookContext(),
      isRunning: () => this.#machine.run === run && this.#machine.phase === "running",
    });
  }

  /**
   * Retries the recovery until the driver answers. A task whose supervisor is unreachable may still be running, and
   * treating it as exited would start it twice.
   */
  #recoverLater(run: number, isRepeated: boolean, message: string): void {
    const { logger, environment, timers } = this.#host;
    if (!isRepeated)
      logger.log("error", `it is not known whether ${this.name} still runs: ${message}`, {
        hint: `the agent asks again until it knows; the reason may be in ${environment.stateDirectory}/supervisor/supervisor.log`,
      });
    timers.arm(`${this.name}/recover`, RECOVER_EVERY_MS, () => void this.#recover(run, true));
  }

  /**
   * Handles a run that the driver does not know. Either it was never started, or it exited and its exit status is lost.
   */
  #notRecovered(message: string): void {
    this.#isUnsure = false;
    if (this.#machine.phase === "starting") return this.#feed({ kind: "never-started" });
    this.#note(events.failedRestoring(`failed to restore task: ${message}`));
    const exit: Exit = { code: -1, signal: 0, oomKilled: false, unknownCause: message };
    this.#exited(this.#machine.run, exit);
  }

  #exited(run: number, exit: Exit): void {
    const { setbacks } = this.#host;
    const isHarmless = this.#machine.isEnding || (isSuccess(exit) && !this.#machine.spec.restart.onSuccess);
    if (!isHarmless)
      return setbacks.add(this, () => this.#handleExit(run, exit), this.unreportedExitTimeMs ?? "unknown");
    // The time of this exit may only now be known, and may show that a held failure came first.
    setbacks.handleDue();
    this.#handleExit(run, exit);
    setbacks.handleDue();
  }

  #handleExit(run: number, exit: Exit): void {
    if (this.#machine.liveRun === run && !this.#machine.isEnding)
      for (const input of watchdogInputs(this.#inJob(), exit, this.#host.machine)) this.#feed(input);
    this.#isUnsure = false;
    if (this.#machine.run === run) this.#feed({ kind: "exited", exit });
    this.#failNow();
  }

  #watch(run: number): RunWatcher & { readonly hasExited: boolean } {
    let hasExited = false;
    return {
      get hasExited() {
        return hasExited;
      },
      exited: (exit) => {
        hasExited = true;
        this.#exited(run, exit);
      },
      noticed: (message) => this.#note(events.driverMessage(message)),
    };
  }

  #note(event: EventDraft): void {
    this.#feed({ kind: "note", event });
  }

  #feed(input: TaskInput): void {
    this.#host.feed(this.name, input);
  }

  get #allocId(): string {
    return this.#host.inJob().allocation.id;
  }

  #inJob(): TaskInJob {
    const of = this.#host.inJob();
    const task = (of.group.tasks ?? []).find((candidate) => candidate.name === this.name);
    assert(task, () => `no task ${this.name}`);
    return { ...of, task };
  }
}

function lostMessage(names: readonly string[]): string {
  return `env ${names.join(", ")}: the task does not see these, because their names are not identifiers`;
}
