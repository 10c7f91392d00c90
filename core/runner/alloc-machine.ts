import { assert, type Random } from "#core/base";
import { MAX_RUN_EXCEEDED, type TaskState } from "#core/model";
import { type EventDraft, events } from "./events.ts";
import { type PauseState, pauseStateAt } from "./pause.ts";
import type { TaskSpec } from "./spec.ts";
import { type DescribedStatus, clientStatus } from "./status.ts";
import type { TaskInput } from "./task-input.ts";
import { type TaskEffect, TaskMachine, type TaskSnapshot } from "./task-machine.ts";

export type AllocTimer = "group-shutdown-delay" | "max-run" | "drain";

export type AllocEffect =
  | { readonly kind: "task"; readonly task: string; readonly effect: TaskEffect }
  | { readonly kind: "arm"; readonly timer: AllocTimer; readonly delayMs: number }
  | { readonly kind: "disarm"; readonly timer: AllocTimer };

/** Rules for the allocation as a whole. Durations are in nanoseconds, and 0 means that there is no limit or delay. */
export interface AllocRules {
  readonly shutdownDelayNs: number;
  readonly maxRunDurationNs: number;
  /** The maximum time that a stop waits for proxies to drain. To end the wait early, fire the timer `drain`. */
  readonly drainLimitNs?: number;
  /** Whether a failure shows only after all tasks have ended, because the servers replace a failed allocation. */
  readonly isExclusive?: boolean;
}

/** An instant as the uptime of the machine. Two instants can be compared only if they have the same boot id. */
export interface SinceBoot {
  readonly boot: string;
  readonly uptimeMs: number;
}

export interface AllocSnapshot {
  readonly tasks: Readonly<Record<string, TaskSnapshot>>;
  readonly beganAtMs: number;
  /** `beganAtMs` on a clock that cannot be set. The client adds it when it stores the snapshot. */
  readonly beganSinceBoot?: SinceBoot | undefined;
  /** Whether the checks of each service pass. The client adds this too. */
  readonly readiness?: readonly (readonly [serviceKey: string, isReady: boolean])[] | undefined;
  readonly isStopping: boolean;
  /** Whether the allocation has exceeded `max_run_duration`. */
  readonly hasOutrun: boolean;
  /** Whether it was already being stopped when it exceeded that limit. */
  readonly wasStoppedFirst?: boolean | undefined;
}

/**
 * Runs the tasks of one allocation together: lifecycle stages, leader, siblings and sidecars. The caller passes in what
 * happens, and carries out the returned effects in their order.
 */
export class AllocMachine {
  readonly #tasks = new Map<string, TaskMachine>();
  #rules: AllocRules;
  #beganAtMs: number;
  #isStopping: boolean;
  /** Whether tasks may be killed: the shutdown delay of the group is over, or there was none. */
  #mayKill: boolean;
  #skipsShutdownDelay = false;
  #isDraining = false;
  #hasOutrun: boolean;
  #wasStoppedFirst: boolean;
  #isOverdue = false;
  /** The runs that may have exited unnoticed, by task, such as those of an earlier agent that are not recovered yet. */
  readonly #unconfirmedRuns = new Map<string, number>();
  /** The runs that have exited, by task, and whose status is so late that other work no longer waits for it. */
  readonly #lateRuns = new Map<string, number>();
  #effects: AllocEffect[] = [];

  constructor(specs: readonly TaskSpec[], rules: AllocRules, random: Random, nowMs: number, restored?: AllocSnapshot) {
    assert(specs.length > 0, "an allocation has a task");
    this.#rules = rules;
    this.#beganAtMs = restored?.beganAtMs ?? 0;
    this.#isStopping = restored?.isStopping ?? false;
    this.#hasOutrun = restored?.hasOutrun ?? false;
    this.#wasStoppedFirst = restored?.wasStoppedFirst ?? this.#hasOutrun;
    this.#mayKill = this.#isStopping;
    for (const spec of specs)
      this.#tasks.set(spec.name, new TaskMachine(spec, random, nowMs, restored?.tasks[spec.name]));
  }

  get isDone(): boolean {
    return this.#every(() => true);
  }

  /** The time at which the allocation began, or 0 before that. */
  get beganAtMs(): number {
    return this.#beganAtMs;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Whether the allocation was told to stop. A time limit that it reached before that counts as its own end. */
  get isInterrupted(): boolean {
    return this.#hasOutrun ? this.#wasStoppedFirst : this.#isStopping;
  }

  task(name: string): TaskMachine | undefined {
    return this.#tasks.get(name);
  }

  get tasks(): Iterable<TaskMachine> {
    return this.#tasks.values();
  }

  /** Returns the named tasks, or the main tasks if there are no names. */
  namedOrMainTasks(names: readonly string[]): TaskMachine[] {
    return names.length === 0 ? this.#mains() : [...this.tasks].filter(({ spec }) => names.includes(spec.name));
  }

  taskStates(): Readonly<Record<string, TaskState>> {
    return Object.fromEntries([...this.#tasks].map(([name, task]) => [name, task.state]));
  }

  status(): DescribedStatus {
    const states = [...this.#tasks.values()].map((task) => task.state);
    const computed = clientStatus(
      states,
      this.#mains().some(hasBegun) || [...this.tasks].some(({ phase }) => phase === "paused"),
    );
    if (computed.status === "failed" && this.#rules.isExclusive && !this.isDone)
      return { status: "running", description: "A task has failed, and the other tasks are ending" };
    if (!this.#hasOutrun || computed.status !== "complete") return computed;
    return { status: "complete", description: MAX_RUN_EXCEEDED };
  }

  /**
   * Returns the status to report if the servers count the allocation as lost. If it was interrupted, the status is
   * `lost` instead of `complete`, because its tasks have not finished their work.
   */
  statusOfLost(): DescribedStatus {
    const status = this.status();
    if (status.status !== "complete" || !this.isInterrupted) return status;
    return {
      status: "lost",
      description: "The tasks were stopped because the node was disconnected, or before a snapshot was restored",
    };
  }

  snapshot(): AllocSnapshot {
    return {
      tasks: Object.fromEntries([...this.#tasks].map(([name, task]) => [name, task.snapshot()])),
      beganAtMs: this.#beganAtMs,
      isStopping: this.#isStopping,
      hasOutrun: this.#hasOutrun,
      ...(this.#hasOutrun && { wasStoppedFirst: this.#wasStoppedFirst }),
    };
  }

  /** Uses the changed settings of a job that was updated in place. A new maximum duration counts from the beginning. */
  update(specs: readonly TaskSpec[], rules: AllocRules, elapsedMs: number): readonly AllocEffect[] {
    const hasNewLimit = rules.maxRunDurationNs !== this.#rules.maxRunDurationNs;
    this.#rules = rules;
    for (const spec of specs) this.#tasks.get(spec.name)?.update(spec);
    if (!hasNewLimit || this.#beganAtMs === 0 || this.isDone) return [];
    this.#isOverdue = false;
    if (rules.maxRunDurationNs === 0) return [{ kind: "disarm", timer: "max-run" }];
    this.#effects = [];
    this.#armMaxRun(elapsedMs);
    return this.#effects;
  }

  begin(nowMs: number): readonly AllocEffect[] {
    return this.#turn(nowMs, () => {
      this.#beganAtMs = nowMs;
      this.#armMaxRun(0);
    });
  }

  /** Continues after a restart of the agent. `elapsedMs` is the time since the allocation began. */
  resume(nowMs: number, elapsedMs = nowMs - this.#beganAtMs): readonly AllocEffect[] {
    return this.#turn(nowMs, () => {
      this.#armMaxRun(elapsedMs);
      for (const [name, task] of this.#tasks) {
        if (task.hasProcess) this.#unconfirmedRuns.set(name, task.run);
        this.#collect(name, task.resume(nowMs));
      }
    });
  }

  recovered(name: string, nowMs: number): readonly AllocEffect[] {
    this.#unconfirmedRuns.delete(name);
    return this.#turn(nowMs, () => this.#collect(name, this.#named(name).recovered(nowMs)));
  }

  /** Notes that a task has exited or may have. Either its exit status or a call of `stillRuns` must follow. */
  expectExit(name: string): void {
    this.#unconfirmedRuns.set(name, this.#named(name).run);
  }

  /** Notes that the expected exit status of a task may not come for a long time. */
  exitIsLate(name: string, nowMs: number): readonly AllocEffect[] {
    this.expectExit(name);
    return this.#turn(nowMs, () => void this.#lateRuns.set(name, this.#named(name).run));
  }

  /** Whether a stop must wait for an exit status. A late one holds it up only if that exit may have finished the work. */
  get awaitsExit(): boolean {
    const exited = [...this.tasks].filter((task) => this.#mayHaveExited(task));
    if (exited.some(({ spec, run }) => spec.leader || this.#lateRuns.get(spec.name) !== run)) return true;
    return exited.length > 0 && this.#mains().every((task) => task.isDead || exited.includes(task));
  }

  stillRuns(name: string, nowMs: number): readonly AllocEffect[] {
    return this.#turn(nowMs, () => void this.#unconfirmedRuns.delete(name));
  }

  step(name: string, input: TaskInput, nowMs: number): readonly AllocEffect[] {
    return this.#turn(nowMs, () => this.#feed(name, input, nowMs));
  }

  /** Runs the lifecycle again, starting with the prestart tasks, unless the allocation is already ending. */
  restartAll(reason: string, nowMs: number): readonly AllocEffect[] {
    return this.#turn(nowMs, () => {
      const isEnding = this.#isStopping || [...this.tasks].some((task) => task.isEnding || task.state.failed);
      if (isEnding || this.#mains().every((task) => task.isDead)) return;
      for (const [name, task] of this.#tasks) this.#collect(name, task.rewind(reason, nowMs));
    });
  }

  /** Overrides the schedule of a task. An empty `override` makes the task follow its schedule again. */
  overrideSchedule(name: string, override: PauseState, nowMs: number): readonly AllocEffect[] {
    return this.step(
      name,
      { kind: "pause", state: pauseStateAt(this.#named(name).spec.hours, override, nowMs) },
      nowMs,
    );
  }

  /**
   * Returns the tasks that are due to be paused or resumed by their schedules. `followSchedules` makes these changes,
   * and so does the handling of any other input.
   */
  behindSchedule(nowMs: number): TaskMachine[] {
    if (this.#isStopping) return [];
    return this.#live().filter(({ spec, state }) => pauseStateAt(spec.hours, state.paused, nowMs) !== state.paused);
  }

  followSchedules(nowMs: number): readonly AllocEffect[] {
    return this.#turn(nowMs, () => undefined);
  }

  timer(timer: AllocTimer, nowMs: number): readonly AllocEffect[] {
    return this.#turn(nowMs, () => {
      if (timer === "group-shutdown-delay") this.#mayKill = true;
      else if (timer === "drain") this.#drained();
      else this.#isOverdue = true;
    });
  }

  /** Stops the allocation. If `skipShutdownDelay` is set, a delay that an earlier call began ends at once. */
  stop(skipShutdownDelay: boolean, nowMs: number): readonly AllocEffect[] {
    // Work that has ended by itself must not look as if it had been interrupted.
    if (this.isDone) return [];
    return this.#turn(nowMs, () => {
      // An allocation that has not begun has nothing to wait for, and its tasks would start during a delay.
      if (skipShutdownDelay || this.#beganAtMs === 0) this.#skipsShutdownDelay = true;
      const isFirst = !this.#isStopping;
      this.#isStopping = true;
      this.#drainFirst(isFirst);
      if (this.#rules.shutdownDelayNs === 0 || this.#skipsShutdownDelay) this.#mayKill = true;
      else if (isFirst) this.#arm("group-shutdown-delay", this.#rules.shutdownDelayNs / 1e6);
    });
  }

  #drainFirst(isFirst: boolean): void {
    const { drainLimitNs = 0 } = this.#rules;
    this.#isDraining = !this.#skipsShutdownDelay && (isFirst ? drainLimitNs > 0 : this.#isDraining);
    if (isFirst && this.#isDraining) this.#arm("drain", drainLimitNs / 1e6);
  }

  #drained(): void {
    this.#isDraining = false;
    this.#effects.push({ kind: "disarm", timer: "drain" });
  }

  /**
   * Enforces `max_run_duration` if a task is left to stop. It waits while a task may have ended unnoticed, because a kill
   * would hide its outcome.
   */
  #outrun(): boolean {
    if (!this.#isOverdue || this.#hasOutrun || this.#live().every((task) => task.isEnding)) return false;
    if (this.awaitsExit) return false;
    this.#hasOutrun = true;
    this.#wasStoppedFirst = this.#isStopping;
    this.#isStopping = true;
    this.#mayKill = true;
    return true;
  }

  /** Runs `act`, then performs every step that has become due, and returns all resulting effects. */
  #turn(nowMs: number, act: () => void): readonly AllocEffect[] {
    this.#effects = [];
    act();
    for (const { spec, state } of this.behindSchedule(nowMs))
      this.#feed(spec.name, { kind: "pause", state: pauseStateAt(spec.hours, state.paused, nowMs) }, nowMs);
    while (this.#advance(nowMs));
    if (this.isDone) this.#effects.push({ kind: "disarm", timer: "max-run" });
    return this.#effects;
  }

  /** Performs the next step that is due. Returns false when nothing is due. */
  #advance(nowMs: number): boolean {
    return (
      this.#stopTasks(nowMs) ||
      this.#followFailure(nowMs) ||
      this.#followLeader(nowMs) ||
      this.#followMains(nowMs) ||
      this.#outrun() ||
      this.#beginDue(nowMs)
    );
  }

  /** Kills the leader first, then the other tasks, then the sidecars that served them. */
  #stopTasks(nowMs: number): boolean {
    if (!this.#isStopping || !this.#mayKill || this.#isDraining) return false;
    // An allocation that has not begun has nothing to clean up. Its poststop tasks would run beside its predecessor.
    if (this.#beganAtMs === 0)
      return this.#killAll(
        [...this.tasks].filter((task) => !task.isDead),
        undefined,
        nowMs,
      );
    const leader = this.#live().filter((task) => task.spec.leader);
    const others = this.#live().filter((task) => !task.spec.sidecar);
    const next = [leader, others, this.#live()].find((group) => group.length > 0) ?? [];
    // A kill would make work that has already finished count as interrupted, and that work would run again.
    const due = next.filter((task) => task.spec.restart.onSuccess || !this.#mayHaveExited(task));
    return this.#killAll(due, undefined, nowMs);
  }

  #mayHaveExited({ spec, liveRun }: TaskMachine): boolean {
    return liveRun !== undefined && this.#unconfirmedRuns.get(spec.name) === liveRun;
  }

  #followFailure(nowMs: number): boolean {
    const failed = [...this.#tasks.values()].find((task) => task.state.failed && task.spec.stage !== "poststop");
    return failed !== undefined && this.#killAll(this.#live(), events.siblingFailed(failed.spec.name), nowMs);
  }

  #followLeader(nowMs: number): boolean {
    const isDead = [...this.#tasks.values()].some((task) => task.spec.leader && task.isDead);
    return isDead && !this.#isStopping && this.#killAll(this.#live(), events.leaderDead(), nowMs);
  }

  /**
   * When the main tasks have ended, stops the sidecars and the tasks that have not begun, because they are no longer
   * needed. A poststart hook that is due still runs, because a short main task can start and exit in the same turn.
   */
  #followMains(nowMs: number): boolean {
    if (!this.#mains().every((task) => task.isDead)) return false;
    const isOwed = (task: TaskMachine): boolean => !this.#isStopping && this.#isDue(task);
    const leftOver = this.#live().filter(
      (task) => task.spec.sidecar || task.phase === "paused" || (task.phase === "waiting" && !isOwed(task)),
    );
    return this.#killAll(leftOver, this.#isStopping ? undefined : events.mainDead(), nowMs);
  }

  #beginDue(nowMs: number): boolean {
    // After a restart of all tasks, a prestart task such as a database migration must not overlap with the old
    // processes.
    if ([...this.tasks].some((task) => task.isRewound && task.hasProcess)) return false;
    const due = [...this.#tasks.values()].filter((task) => task.phase === "waiting" && this.#isDue(task));
    for (const task of due) this.#feed(task.spec.name, { kind: "begin" }, nowMs);
    return due.length > 0;
  }

  #isDue(task: TaskMachine): boolean {
    const isBack = (other: TaskMachine): boolean => !task.isRewound || !this.#mayBeDown(other);
    switch (task.spec.stage) {
      case "prestart":
        return true;
      case "main":
        return this.#every(
          (other) => other.spec.stage === "prestart",
          (other) => isBack(other) && isPrestartDone(other),
        );
      case "poststart":
        return this.#every(
          (other) => other.spec.stage === "main",
          (other) => isBack(other) && isUp(other),
        );
      case "poststop":
        return this.#every((other) => other.spec.stage !== "poststop");
    }
  }

  /** Whether a task may be between two runs. After a reboot, it seems to run until its driver has reported otherwise. */
  #mayBeDown(task: TaskMachine): boolean {
    return this.#mayHaveExited(task) || ["backoff", "preparing", "starting"].includes(task.phase);
  }

  /** Whether all tasks that `belongs` selects satisfy `holds`. By default, it checks that they are dead. */
  #every(belongs: (task: TaskMachine) => boolean, holds = (task: TaskMachine) => task.isDead): boolean {
    return [...this.#tasks.values()].every((task) => !belongs(task) || holds(task));
  }

  #mains(): TaskMachine[] {
    return [...this.#tasks.values()].filter((task) => task.spec.stage === "main");
  }

  /** Returns the tasks that a stop has to kill. Poststop hooks are not among them, because they run after the stop. */
  #live(): TaskMachine[] {
    return [...this.#tasks.values()].filter((task) => !task.isDead && task.spec.stage !== "poststop");
  }

  /**
   * Tells these tasks to end. Returns true if at least one of them had not been told before, or can now skip its delay.
   */
  #killAll(tasks: readonly TaskMachine[], why: EventDraft | undefined, nowMs: number): boolean {
    const fresh = tasks.filter((task) => !task.isEnding || this.#isHurried(task));
    const skipShutdownDelay = this.#skipsShutdownDelay;
    for (const task of fresh) this.#feed(task.spec.name, { kind: "kill", why, skipShutdownDelay }, nowMs);
    return fresh.length > 0;
  }

  #isHurried(task: TaskMachine): boolean {
    return this.#skipsShutdownDelay && task.phase === "delaying";
  }

  #named(name: string): TaskMachine {
    const task = this.#tasks.get(name);
    assert(task, () => `no task ${name}`);
    return task;
  }

  #feed(name: string, input: TaskInput, nowMs: number): void {
    this.#collect(name, this.#named(name).step(input, nowMs));
  }

  #collect(task: string, effects: readonly TaskEffect[]): void {
    for (const effect of effects) this.#effects.push({ kind: "task", task, effect });
  }

  #armMaxRun(elapsedMs: number): void {
    if (this.#rules.maxRunDurationNs === 0 || this.#hasOutrun) return;
    const maxRunMs = this.#rules.maxRunDurationNs / 1e6;
    // The delay is capped at the full duration, because the wall clock may have been set back since the allocation
    // began.
    this.#arm("max-run", Math.min(maxRunMs, maxRunMs - elapsedMs));
  }

  #arm(timer: AllocTimer, delayMs: number): void {
    this.#effects.push({ kind: "arm", timer, delayMs: Math.max(0, Math.ceil(delayMs)) });
  }
}

function hasBegun(task: TaskMachine): boolean {
  return (task.state.startedAtMs ?? 0) > 0;
}

/** A task that has run before and is outside its schedule now does not hold up the later stages. */
function isUp(task: TaskMachine): boolean {
  return hasBegun(task) && (!task.isRewound || task.phase === "paused");
}

function isPrestartDone(task: TaskMachine): boolean {
  return task.spec.sidecar ? isUp(task) : task.isDead && !task.state.failed;
}
