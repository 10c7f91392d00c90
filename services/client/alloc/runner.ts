import { assert, err, type Logger, ok, type Result } from "#core/base";
import { type Allocation, type CheckResult, hasFinishedWork, isBatchJob, type Job, type TaskGroup } from "#core/model";
import type { Check } from "#core/discovery";
import {
  type AllocEffect,
  AllocMachine,
  type AllocSnapshot,
  type EventDraft,
  events,
  type PauseState,
  type TaskInput,
  type TaskSpec,
} from "#core/runner";
import type { Driver, TaskAddress } from "#client/driver/contract";
import { Ages } from "./ages.ts";
import type { AllocEnvironment, AllocObserver, AllocReport, GroupInJob } from "./contract.ts";
import { earliestExitFirst, isRecovery, Setbacks } from "./exit-order.ts";
import { HealthJudge } from "./health-judge.ts";
import { openHooks } from "./hooks/abandoned.ts";
import { runAllocHooks } from "./hooks/alloc-hooks.ts";
import type { HookRunner } from "./hooks/hook-runner.ts";
import { SharedRun } from "./hooks/shared-run.ts";
import { knownHealth } from "./known-health.ts";
import { groupOf, groupOnNode } from "./launch.ts";
import { healthRulesOf, isWanted, rulesOf, specsOf } from "./rules.ts";
import { RunDuration } from "./run-duration.ts";
import { AllocServices } from "./services.ts";
import { NamedTimers } from "./named-timers.ts";
import type { AllocStore } from "./store.ts";
import { type TaskHost, TaskRunner } from "./task-runner.ts";
import { type Transition, UnreportedExits } from "./unreported-exits.ts";

const MINUTE_MS = 60_000;

/**
 * Runs one allocation: passes events to its state machine and carries out its decisions. Each decision is written to
 * disk before it is reported to the servers and before it is carried out. The next agent can therefore continue after a
 * crash.
 */
export class AllocRunner {
  readonly #environment: AllocEnvironment;
  readonly #store: AllocStore;
  readonly #observer: AllocObserver;
  readonly #logger: Logger;
  readonly #timers: NamedTimers;
  readonly #transitions: Transition[] = [];
  #allocation: Allocation;
  #job: Job;
  #group: TaskGroup;
  #machine: AllocMachine;
  readonly #ages: Ages;
  readonly #duration: RunDuration;
  readonly #services: AllocServices;
  readonly #health: HealthJudge;
  readonly #hooks: HookRunner;
  readonly #tasks: ReadonlyMap<string, TaskRunner>;
  readonly #exits: UnreportedExits;
  #cleanup: "due" | "running" | "over" = "due";
  #isInTransition = false;
  #isDetached = false;

  private constructor(
    allocation: Allocation,
    parts: { readonly job: Job; readonly group: TaskGroup; readonly hooks: HookRunner },
    environment: AllocEnvironment,
    store: AllocStore,
    observer: AllocObserver,
    restored: AllocSnapshot | undefined,
  ) {
    this.#environment = environment;
    this.#ages = new Ages(environment.clock);
    this.#duration = new RunDuration(environment, restored?.beganSinceBoot);
    this.#timers = new NamedTimers(environment.timers);
    const hooks = {
      changed: () => this.#transition(() => []),
      restart: this.#restartFailing.bind(this),
      liveTasks: () => this.liveTasks(),
      note: (event: EventDraft) => this.#noteAll(event),
      awaitsHealth: () => this.#awaitsHealth,
      upMs: (tasks: readonly string[]) => this.#upMs(tasks),
    };
    this.#services = new AllocServices(environment, hooks, allocation, restored);
    this.#store = store;
    this.#observer = observer;
    this.#allocation = allocation;
    this.#job = parts.job;
    this.#group = groupOnNode(parts.group, parts.hooks, environment);
    this.#logger = environment.logger.child(allocation.id.slice(0, 8));
    this.#machine = new AllocMachine(this.#specs(), rulesOf(this.#group), environment.random, this.#nowMs, restored);
    this.#health = new HealthJudge({
      clock: environment.clock,
      timers: this.#timers,
      ages: this.#ages,
      machine: this.#machine,
      services: this.#services,
      due: hooks.changed,
    });
    this.#hooks = parts.hooks;
    this.#hooks.reconcile({ ...this.#inJob(), environment, machine: this.#machine });
    this.#tasks = this.#createTasks();
    const ports = { clock: environment.clock, timers: this.#timers, transition: this.#transition.bind(this) };
    const stopIfUnwanted = (): void => this.stopIfUnwanted();
    this.#exits = new UnreportedExits({ ...ports, stopIfUnwanted, machine: this.#machine, tasks: this.#tasks });
  }

  static create(
    allocation: Allocation,
    environment: AllocEnvironment,
    store: AllocStore,
    observer: AllocObserver,
    restored?: AllocSnapshot,
  ): Result<AllocRunner> {
    const parts = groupOf(allocation);
    if (!parts.ok) return parts;
    const { stateDirectory, logger } = environment;
    const hooks = openHooks(stateDirectory, { allocId: allocation.id, logger, environment });
    if (!hooks.ok) return hooks;
    const allParts = { ...parts.value, hooks: hooks.value };
    return ok(new AllocRunner(allocation, allParts, environment, store, observer, restored));
  }

  get allocation(): Allocation {
    return this.#allocation;
  }

  /** Whether all tasks have ended and the hooks have released what a replacement may need, such as ports. */
  get isDone(): boolean {
    return this.#machine.isDone && (this.#cleanup === "over" || !this.#hooks.hasWorkAtEnd);
  }

  get isStopping(): boolean {
    return this.#machine.isStopping;
  }

  get isInterrupted(): boolean {
    return this.#machine.isInterrupted;
  }

  /** False while the allocation waits for its predecessor, and if it was stopped during that wait. */
  get hasBegun(): boolean {
    return this.#machine.beganAtMs !== 0;
  }

  /** Whether the servers want this allocation to run. */
  get isWanted(): boolean {
    return isWanted(this.#allocation);
  }

  /** Whether a task that an earlier agent started has not been recovered yet, so it may have exited unnoticed. */
  get isUnsure(): boolean {
    return [...this.#tasks.values()].some((task) => task.isUnsure);
  }

  /** Whether the node should wait for the exit status of a task. The first call begins the limited wait. */
  holdsUpNode(): boolean {
    return this.#exits.holdUpNode();
  }

  /** Whether the batch work is done. Sidecars, poststart tasks and poststop tasks may still run. */
  get hasFinishedWork(): boolean {
    return hasFinishedWork(this.#inJob(), this.#machine.taskStates());
  }

  get report(): AllocReport {
    const allocation = this.#allocation;
    const isLost = allocation.clientStatus === "lost" && !this.hasFinishedWork;
    return {
      allocation,
      status: isLost ? this.#machine.statusOfLost() : this.#machine.status(),
      taskStates: this.#machine.taskStates(),
      network: this.#services.network,
      services: this.#services.offered,
    };
  }

  /** The setting `stop_on_client_after` of the group. */
  get stopWithoutServerNs(): number | null {
    return this.#group.disconnect?.stopOnClientAfterNs ?? null;
  }

  begin(): void {
    this.#duration.begin();
    this.#transition(() => this.#machine.begin(this.#nowMs));
  }

  note(event: EventDraft): void {
    for (const name of this.#tasks.keys()) this.#feed(name, { kind: "note", event });
  }

  /**
   * Continues an allocation of an earlier agent. That agent may have died after it stored the servers' request to stop
   * the allocation, and before it recorded that it was stopping. The servers do not repeat the request, so an unwanted
   * allocation is stopped here.
   */
  resume(): void {
    this.#health.resume();
    this.#transition(() => earliestExitFirst(this.#machine.resume(this.#nowMs, this.#elapsedMs), this.#tasks));
    this.stopIfUnwanted();
  }

  /**
   * Stops the allocation if the servers no longer want it. Lost batch work may have finished unnoticed, and a stop
   * would make it count as interrupted. It is left alone until that is known; call this again when `isUnsure` ends.
   * If it has finished, its remaining tasks end as they would have if the node had not been away.
   */
  stopIfUnwanted(): void {
    const { clientStatus, desiredTransition } = this.#allocation;
    const mayHaveFinished =
      clientStatus === "lost" && isBatchJob(this.#job) && (this.#exits.holdUpStop() || this.hasFinishedWork);
    if (this.isWanted || this.isDone || mayHaveFinished) return;
    if (clientStatus === "lost" && !this.isStopping)
      this.#logger.log("info", "stopping a lost allocation; usually its node has been out of contact for too long");
    this.stop(desiredTransition.noShutdownDelay ?? false);
  }

  /** Applies a change from the servers: a stop, or settings that can change while the allocation runs. */
  update(allocation: Allocation): void {
    const parts = groupOf(allocation);
    if (!parts.ok) return this.#logger.log("error", parts.failure.message);
    this.#allocation = { ...allocation, deploymentStatus: knownHealth(this.#allocation, allocation, this.#nowMs) };
    if (this.#allocation.deploymentStatus?.healthy === null) this.#store.writeAllocation(this.#allocation);
    this.#job = parts.value.job;
    this.#group = groupOnNode(parts.value.group, this.#hooks, this.#environment);
    const effects = this.#machine.update(this.#specs(), rulesOf(this.#group), this.#elapsedMs);
    // If the allocation now belongs to a deployment, this transition judges its health.
    if (this.isWanted) this.#transition(() => effects);
    else this.stopIfUnwanted();
  }

  /** Applies a change of the client's `max_kill_timeout`. */
  refresh(): void {
    this.#machine.update(this.#specs(), rulesOf(this.#group), this.#elapsedMs);
  }

  stop(skipShutdownDelay: boolean): void {
    const drains = !this.isStopping && !skipShutdownDelay && rulesOf(this.#group).drainLimitNs !== 0;
    this.#exits.lookBefore(() => this.#machine.stop(skipShutdownDelay, this.#nowMs));
    if (drains) void this.proxies.drain().then(() => this.#transition(() => this.#machine.timer("drain", this.#nowMs)));
  }

  /**
   * Stops the tasks because no server can be reached. The allocation is stored as lost, so it stays lost after a
   * restart of the agent.
   */
  giveUp(): void {
    this.#allocation = { ...this.#allocation, clientStatus: "lost" };
    this.#store.writeAllocation(this.#allocation);
    if (this.#exits.arePossible) this.stopIfUnwanted();
    else this.stop(false);
  }

  restart(task: string): void {
    void this.#task(task).restart("User requested task to restart");
  }

  /** Runs the whole lifecycle again, including the prestart and poststart tasks that have finished. */
  restartAll(): void {
    this.#transition(() => this.#machine.restartAll("User requested all tasks to restart", this.#nowMs));
  }

  /** Restarts the tasks of a check that has failed too often, or all main tasks if it names none. */
  #restartFailing({ name, restart }: Pick<Check, "name" | "restart">): void {
    const reason = `healthcheck: check ${JSON.stringify(name)} unhealthy`;
    for (const { spec } of this.#machine.namedOrMainTasks(restart?.tasks ?? []))
      void this.#task(spec.name).restart(reason, true);
  }

  #upMs(names: readonly string[]): number | undefined {
    const tasks = this.#machine.namedOrMainTasks(names);
    if (tasks.some(({ phase }) => phase !== "running")) return undefined;
    return Math.min(...tasks.map(({ state }) => this.#ages.ageMs(state.startedAtMs ?? this.#nowMs)));
  }

  /** Overrides the schedule of a task if `override` is given. Returns the state of the schedule afterwards. */
  pause(name: string, override: PauseState | undefined): Result<string> {
    const [task, quoted] = [this.#machine.task(name), JSON.stringify(name)];
    if (!task) return err("invalid", `the allocation has no task ${quoted}`);
    if (!task.spec.hours)
      return err("invalid", `task ${quoted} has no schedule`, {
        hint: "only tasks with a `schedule` block can be paused",
      });
    if (override === undefined) return ok(task.state.paused);
    if (task.isDead || this.isStopping) return err("invalid", `task ${quoted} has ended or is being stopped`);
    if (this.#machine.beganAtMs === 0)
      return err("invalid", "the allocation has not begun yet", { hint: "try again when its predecessor has ended" });
    this.#transition(() => this.#machine.overrideSchedule(name, override, this.#nowMs));
    return ok(task.state.paused);
  }

  /**
   * Starts and pauses tasks according to their schedules. It checks every minute instead of sleeping until the next
   * change, because the wall clock may be adjusted.
   */
  #watchSchedules(): void {
    const machine = this.#machine;
    if (machine.beganAtMs === 0) return;
    const nowMs = this.#nowMs;
    const isDue = machine.behindSchedule(nowMs).length > 0;
    if (isDue && !this.#exits.arePossible) return this.#transition(() => machine.followSchedules(this.#nowMs));
    if ([...machine.tasks].some(({ spec, isDead }) => spec.hours && !isDead))
      this.#timers.arm("schedules", MINUTE_MS - (nowMs % MINUTE_MS), () => this.#watchSchedules());
    else this.#timers.disarm("schedules");
  }

  get templates(): readonly Pick<TaskRunner, "name" | "templates">[] {
    return [...this.#tasks.values()];
  }

  get proxies(): AllocServices["proxies"] {
    return this.#services.proxies;
  }

  hasTask(task: string): boolean {
    return this.#machine.task(task) !== undefined;
  }

  /** The results of the currently active service checks, by check ID. */
  get checks(): Readonly<Record<string, CheckResult>> {
    return this.#services.results(this.#allocation.name);
  }

  /** The tasks that have a process, with their driver and the id of their run. */
  liveTasks(): readonly { readonly task: string; readonly runId: string; readonly driver: Driver }[] {
    return [...this.#machine.tasks].flatMap((machine) => {
      const { name } = machine.spec;
      if (machine.liveRun === undefined) return [];
      return [{ task: name, runId: this.#task(name).runId(machine.liveRun), driver: this.#task(name).driver }];
    });
  }

  #driverAddresses(): Map<string, TaskAddress | undefined> {
    return new Map(this.liveTasks().map(({ task, runId, driver }) => [task, driver.address?.(runId)]));
  }

  /** The runs of this allocation that may still have a process. */
  claimedRuns(): readonly string[] {
    const open = [...this.#machine.tasks].filter((machine) => !machine.isDead);
    return open.map((machine) => this.#task(machine.spec.name).claimedRun);
  }

  /** Call this before `begin` or `resume`. Each task whose progress was lost continues with its latest run in `runIds`. */
  adopt(runIds: readonly string[]): void {
    for (const task of this.#tasks.values()) task.adopt(runIds);
  }

  async signal(task: string, signal: string): Promise<Result<void>> {
    const live = this.liveTasks().find((candidate) => candidate.task === task);
    if (live === undefined) return err("invalid", "Task not running");
    this.#feed(task, { kind: "note", event: events.signaling(signal, "User requested the signal") });
    return live.driver.signal(live.runId, signal);
  }

  /** Stops watching the tasks, because the agent is stopping. The tasks keep running. */
  detach(): void {
    this.#isDetached = true;
    this.#services.stop();
    this.#timers.stop();
    for (const task of this.#tasks.values()) task.detach();
  }

  /** Undoes all hooks that are left. The files of the allocation may be removed only if this succeeds. */
  undoHooks(): Promise<Result<void>> {
    return this.#hooks.undo("removal");
  }

  get #nowMs(): number {
    return this.#environment.clock.nowMs();
  }

  get #elapsedMs(): number {
    return this.#duration.elapsedMs(this.#machine.beganAtMs);
  }

  #specs(): TaskSpec[] {
    return specsOf(this.#inJob(), this.#environment);
  }

  #feed(task: string, input: TaskInput): void {
    this.#transition(() => this.#machine.step(task, input, this.#nowMs));
    if (input.kind === "exited" && !this.isStopping) this.stopIfUnwanted();
  }

  /**
   * Runs state transitions one at a time. If an effect completes synchronously, the transition that it causes is
   * queued and cannot change the state in the middle of the current one.
   */
  #transition(transition: Transition): void {
    if (this.#isDetached) return;
    this.#transitions.push(transition);
    if (this.#isInTransition) return;
    this.#isInTransition = true;
    for (let next = this.#transitions.shift(); next !== undefined; next = this.#transitions.shift()) {
      const effects = next();
      this.#followServices(effects);
      this.#judgeHealth(effects);
      this.#watchSchedules();
      this.#persist();
      this.#observer.changed(this.report);
      for (const task of this.#tasks.values()) task.follow();
      for (const effect of effects) this.#carryOut(effect);
      if (this.#cleanup === "due" && this.#machine.isDone && !this.isDone) void this.#cleanUp();
    }
    this.#isInTransition = false;
  }

  #followServices(effects: readonly AllocEffect[]): void {
    const isRecovering = (): boolean => this.isUnsure || effects.some(isRecovery);
    const followed = this.#services.follow(this.#inJob(), this.#machine, () => this.#driverAddresses(), isRecovering);
    if (followed.ok) return;
    const event = events.killingFailed(`The services cannot be registered: ${followed.failure.message}`);
    for (const task of this.#tasks.values()) task.fail(event);
  }

  #judgeHealth(effects: readonly AllocEffect[]): void {
    const health = this.#health.judge(this.#inJob(), () => this.#exits.arePossible || effects.some(isRecovery));
    if (health === undefined) return;
    if (health.kind === "unhealthy" && health.event) this.#noteAll(health.event);
    this.#decideHealth(health.kind === "healthy");
  }

  get #awaitsHealth(): boolean {
    return (
      healthRulesOf(this.#inJob())?.healthCheck === "checks" &&
      typeof this.#allocation.deploymentStatus?.healthy !== "boolean"
    );
  }

  #decideHealth(healthy: boolean): void {
    const before = this.#allocation.deploymentStatus;
    const decided = { healthy, timestampMs: this.#nowMs, canary: before?.canary ?? false, modifyIndex: 0 };
    this.#allocation = { ...this.#allocation, deploymentStatus: decided };
    this.#store.writeAllocation(this.#allocation);
  }

  #noteAll(event: EventDraft): void {
    for (const task of this.#machine.tasks)
      if (!task.isDead)
        this.#transitions.push(() => this.#machine.step(task.spec.name, { kind: "note", event }, this.#nowMs));
  }

  #persist(): void {
    const { readiness } = this.#services;
    const progress = { ...this.#machine.snapshot(), beganSinceBoot: this.#duration.began, readiness };
    this.#store.writeProgress(this.#allocation.id, progress, this.#machine.isDone);
  }

  #carryOut(effect: AllocEffect): void {
    if (effect.kind === "task") return this.#task(effect.task).carryOut(effect.effect);
    if (effect.kind === "disarm") return this.#timers.disarm(effect.timer);
    const fire: Transition = () => this.#machine.timer(effect.timer, this.#nowMs);
    this.#timers.arm(effect.timer, effect.delayMs, () => this.#exits.lookBefore(fire));
  }

  #inJob(): GroupInJob {
    return { allocation: this.#allocation, job: this.#job, group: this.#group };
  }

  #task(name: string): TaskRunner {
    const task = this.#tasks.get(name);
    assert(task, () => `no task ${name}`);
    return task;
  }

  #createTasks(): ReadonlyMap<string, TaskRunner> {
    const host: TaskHost = {
      environment: this.#environment,
      store: this.#store,
      logger: this.#logger,
      timers: this.#timers,
      setbacks: new Setbacks(this.#timers, () => this.#tasks.values()),
      hooks: this.#hooks,
      allocHooks: new SharedRun((all) => runAllocHooks(host, all)),
      proxies: this.proxies,
      inJob: () => this.#inJob(),
      machine: this.#machine,
      feed: (task, input) => this.#feed(task, input),
      recovered: (task) => this.#transition(() => this.#machine.recovered(task, this.#nowMs)),
    };
    return new Map([...this.#machine.tasks].map((machine) => [machine.spec.name, new TaskRunner(machine, host)]));
  }

  /** Undoes the hooks after the last task has ended, and after the drivers have removed the containers that used them. */
  async #cleanUp(): Promise<void> {
    this.#cleanup = "running";
    await Promise.all([...this.#tasks.values()].map((task) => task.released));
    if (this.#isDetached) return;
    const undone = await this.#hooks.undo("end");
    if (!undone.ok) this.#logger.log("warn", undone.failure.message, { hint: "garbage collection will try again" });
    this.#cleanup = "over";
    this.#transition(() => []);
  }
}
