import { assert, type Random } from "#core/base";
import type { TaskEvent, TaskState } from "#core/model";
import { isTaskPaused, TaskState as TaskStateNoun } from "#core/model";
import { empty } from "#core/schema";
import { appendEvent, type EventDraft, type Exit, events, isSuccess, stamped } from "./events.ts";
import type { PauseState } from "./pause.ts";
import { type EndCause, type RestartCount, type RestartDecision, RestartTracker } from "./restart-tracker.ts";
import type { TaskSpec } from "./spec.ts";
import type { TaskInput, TaskTimer } from "./task-input.ts";

/**
 * The phase of a task.
 * - `waiting`: the stage of the task has not begun.
 * - `preparing`: the hooks create what the task needs, such as its folders, artifacts and templates.
 * - `starting`: the driver was asked to start the task.
 * - `running`: the process of the task runs.
 * - `delaying`: the process still runs, and `shutdown_delay` has to pass before it is killed.
 * - `killing`: the process was sent its kill signal.
 * - `backoff`: the task waits for its restart.
 * - `paused`: the task is prepared, and waits until its schedule lets it run.
 * - `dead`: the task has ended and will not run again.
 */
export type TaskPhase =
  | "waiting"
  | "preparing"
  | "starting"
  | "running"
  | "delaying"
  | "killing"
  | "backoff"
  | "paused"
  | "dead";

export type TaskEffect =
  | { readonly kind: "prepare" }
  /** Starts run number `run`. A run's number identifies the same process even after a restart of the agent. */
  | { readonly kind: "start"; readonly run: number }
  | { readonly kind: "signal"; readonly run: number; readonly signal: string }
  | { readonly kind: "recover"; readonly run: number }
  /** The exit of this run is recorded, so the driver may forget the run. */
  | { readonly kind: "release"; readonly run: number }
  | { readonly kind: "arm"; readonly timer: TaskTimer; readonly delayMs: number }
  | { readonly kind: "disarm"; readonly timer: TaskTimer };

/** The stored state of a task, from which the next agent continues. */
export interface TaskSnapshot {
  readonly phase: TaskPhase;
  readonly run: number;
  readonly state: TaskState;
  readonly restarts: RestartCount;
  readonly restartDueMs: number;
  readonly isEnding: boolean;
  readonly isRestartAsked: boolean;
  readonly isFailing?: boolean;
  readonly isRewound?: boolean;
}

const FORCE_KILL = "SIGKILL";

/**
 * The state machine of one task. The caller passes in what happens, and carries out the returned effects in their
 * order.
 */
export class TaskMachine {
  #spec: TaskSpec;
  readonly #random: Random;
  readonly #tracker: RestartTracker;
  #phase: TaskPhase;
  #run: number;
  #state: TaskState;
  #restartDueMs: number;
  /** True if the task was told to end. No restart follows its exit. */
  #isEnding: boolean;
  /**
   * True if somebody asked for a restart. The exit that follows does not count against the restart policy, unless
   * `#isFailing` is set.
   */
  #isRestartAsked: boolean;
  /** True if the restart was asked for because the task is unhealthy. */
  #isFailing: boolean;
  /** True from `rewind` or a reboot until this task has started again. It waits for its lifecycle stage once more. */
  #isRewound: boolean;
  #skipsShutdownDelay = false;
  /** The run whose shutdown delay this agent has begun. The delay of a previous agent has no timer any more. */
  #delayedRun: number | undefined;
  /** A previous agent's run that the driver has not recovered yet. It may have exited, so a pause must wait. */
  #unconfirmedRun: number | undefined;
  #effects: TaskEffect[] = [];

  constructor(spec: TaskSpec, random: Random, nowMs: number, restored?: TaskSnapshot) {
    this.#spec = spec;
    this.#random = random;
    this.#tracker = new RestartTracker(restored?.restarts);
    this.#phase = restored?.phase ?? "waiting";
    this.#run = restored?.run ?? 0;
    this.#state = restored?.state ?? empty(TaskStateNoun, { state: "pending", events: [] });
    this.#restartDueMs = restored?.restartDueMs ?? 0;
    this.#isEnding = restored?.isEnding ?? false;
    this.#isRestartAsked = restored?.isRestartAsked ?? false;
    this.#isFailing = restored?.isFailing ?? false;
    this.#isRewound = restored?.isRewound ?? false;
    if (restored === undefined) this.#emit(events.received(), nowMs);
  }

  get spec(): TaskSpec {
    return this.#spec;
  }

  get phase(): TaskPhase {
    return this.#phase;
  }

  /** The number of the latest run, counted from 1. */
  get run(): number {
    return this.#run;
  }

  get state(): TaskState {
    return this.#state;
  }

  get isDead(): boolean {
    return this.#phase === "dead";
  }

  /** True if the task was told to end for good. */
  get isEnding(): boolean {
    return this.#isEnding;
  }

  get isRewound(): boolean {
    return this.#isRewound;
  }

  get hasProcess(): boolean {
    return this.#phase === "running" || this.#phase === "delaying" || this.#phase === "killing";
  }

  /** The run that a signal would reach, or undefined if no process runs. */
  get liveRun(): number | undefined {
    return this.hasProcess ? this.#run : undefined;
  }

  snapshot(): TaskSnapshot {
    return {
      phase: this.#phase,
      run: this.#run,
      state: this.#state,
      restarts: this.#tracker.state,
      restartDueMs: this.#restartDueMs,
      isEnding: this.#isEnding,
      isRestartAsked: this.#isRestartAsked,
      isFailing: this.#isFailing,
      isRewound: this.#isRewound,
    };
  }

  /** Uses changed settings for kills, restarts and delays from now on. Timers that already run are not changed. */
  update(spec: TaskSpec): void {
    assert(spec.name === this.#spec.name, "a task keeps its name");
    this.#spec = spec;
  }

  /** Sets the number of the next run, so that a task whose progress was lost finds its process again. */
  continueWith(run: number): void {
    this.#run = run - 1;
  }

  /** Returns the steps with which a restarted agent continues this task. */
  resume(nowMs: number): readonly TaskEffect[] {
    this.#effects = [];
    this.#unconfirmedRun = this.liveRun;
    if (this.#phase === "preparing") this.#do({ kind: "prepare" });
    if (this.#phase === "starting" || this.hasProcess) this.#do({ kind: "recover", run: this.#run });
    if (this.#phase === "backoff") this.#arm("restart", this.#restDelayMs(nowMs));
    return this.#effects;
  }

  /** Returns the remaining restart delay. It never exceeds the whole delay, even if the wall clock was set back. */
  #restDelayMs(nowMs: number): number {
    const wholeMs = this.#restartDueMs - (this.#state.lastRestartMs ?? 0);
    return Math.min(wholeMs, this.#restartDueMs - nowMs);
  }

  /** Called when the driver has found the process of this run again. Continues a kill that the previous agent began. */
  recovered(nowMs: number): readonly TaskEffect[] {
    this.#effects = [];
    this.#unconfirmedRun = undefined;
    if (this.#phase === "starting") return this.step({ kind: "started", run: this.#run }, nowMs);
    if (!this.hasProcess || (this.#phase === "delaying" && this.#delayedRun === this.#run)) return this.#effects;
    if (this.#isEnding || this.#phase !== "running") this.#sendKill();
    else if (isTaskPaused(this.#state)) this.#beginKill(nowMs);
    else if (this.#isRestartAsked) this.#stopForRestart();
    return this.#effects;
  }

  /**
   * Sends a running or finished task back to the beginning of the lifecycle. A task in any other phase is left alone.
   */
  rewind(reason: string, nowMs: number): readonly TaskEffect[] {
    this.#effects = [];
    if (this.#isEnding || (this.#phase !== "running" && !this.isDead)) return this.#effects;
    this.#isRewound = true;
    if (!this.isDead) return this.step({ kind: "restart", reason }, nowMs);
    this.#emit(events.restartSignaled(reason), nowMs);
    this.#state = { ...this.#state, finishedAtMs: empty(TaskStateNoun).finishedAtMs };
    this.#restartAsAsked(nowMs);
    return this.#effects;
  }

  step(input: TaskInput, nowMs: number): readonly TaskEffect[] {
    this.#effects = [];
    if (input.kind === "note") this.#emit(input.event, nowMs);
    else if (!this.isDead) this.#handle(input, nowMs);
    return this.#effects;
  }

  #handle(input: Exclude<TaskInput, { kind: "note" }>, nowMs: number): void {
    switch (input.kind) {
      case "begin":
        return this.#begin(nowMs);
      case "prepared":
        return this.#prepared(nowMs);
      case "prepare-failed":
        return this.#prepareFailed(input.event, input.recoverable, nowMs);
      case "started":
        return input.run === this.#run && this.#phase === "starting" ? this.#started(nowMs) : undefined;
      case "start-failed":
        return input.run === this.#run ? this.#startFailed(input.message, input.recoverable, nowMs) : undefined;
      case "postponed":
        return this.#postponed(input.event, nowMs);
      case "never-started":
        return this.#neverStarted(nowMs);
      case "fail":
        return this.#fail(input.event, nowMs);
      case "exited":
        return this.#exited(input.exit, nowMs);
      case "timer":
        return this.#timer(input.timer, nowMs);
      case "kill":
        return this.#kill(input.why, input.skipShutdownDelay ?? false, nowMs);
      case "pause":
        return this.#changePause(input.state, nowMs);
      case "restart":
        return this.#restart(input.reason, input.isFailure ?? false, nowMs);
    }
  }

  #begin(nowMs: number): void {
    if (this.#phase !== "waiting") return;
    this.#phase = "preparing";
    if (!this.#isRewound) this.#emit(events.setup("Building Task Directory"), nowMs);
    this.#do({ kind: "prepare" });
  }

  #prepared(nowMs: number): void {
    if (this.#phase !== "preparing") return;
    if (this.#isEnding) return this.#die(false, nowMs);
    if (isTaskPaused(this.#state)) this.#phase = "paused";
    else this.#launch();
  }

  /** Pauses a running task or resumes a paused one. In any other phase, the change takes effect when the phase ends. */
  #changePause(paused: PauseState, nowMs: number): void {
    if (paused === this.#state.paused) return;
    this.#state = { ...this.#state, paused };
    if (this.#isEnding) return;
    this.#emit(events.pauseChanged(paused), nowMs);
    const isRunning = this.#phase === "running" && this.#run !== this.#unconfirmedRun;
    if (isRunning && isTaskPaused(this.#state)) this.#beginKill(nowMs);
    if (this.#phase === "paused" && !isTaskPaused(this.#state)) this.#launchAgain();
  }

  /** Handles an exit caused by a pause, which does not count as a restart. The pause may already be over. */
  #stoppedForPause(): void {
    this.#isRestartAsked = false;
    this.#isFailing = false;
    this.#state = { ...this.#state, state: "pending" };
    if (this.#isRewound) this.#phase = "waiting";
    else if (isTaskPaused(this.#state)) this.#phase = "paused";
    else this.#launchAgain();
  }

  #prepareFailed(event: EventDraft, recoverable: boolean, nowMs: number): void {
    if (this.#phase !== "preparing") return;
    this.#emit(event, nowMs);
    if (recoverable) this.#ended("failure", nowMs);
    else this.#die(true, nowMs);
  }

  #launch(): void {
    this.#phase = "starting";
    this.#run++;
    this.#do({ kind: "start", run: this.#run });
  }

  /** Repeats an interrupted start with the same run number, so that the driver recognizes any leftovers of it. */
  #neverStarted(nowMs: number): void {
    if (this.#phase !== "starting") return;
    this.#run--;
    if (this.#isEnding) this.#die(false, nowMs);
    else this.#launchAgain();
  }

  #fail(event: EventDraft, nowMs: number): void {
    if (this.#isEnding) return;
    this.#state = { ...this.#state, failed: true };
    this.#kill(event, false, nowMs);
  }

  #started(nowMs: number, hasExited = false): void {
    this.#phase = "running";
    this.#isRewound = false;
    this.#state = { ...this.#state, state: "running", startedAtMs: nowMs };
    this.#emit(events.started(), nowMs);
    // A kill would make a run that has already ended by itself count as interrupted.
    if (!hasExited && (this.#isEnding || isTaskPaused(this.#state))) this.#beginKill(nowMs);
  }

  #startFailed(message: string, recoverable: boolean, nowMs: number): void {
    if (this.#phase !== "starting") return;
    this.#emit(events.driverFailure(message), nowMs);
    this.#ended(recoverable ? "failure" : "unrecoverable", nowMs);
  }

  #postponed(event: EventDraft, nowMs: number): void {
    if (this.#phase !== "preparing" && this.#phase !== "starting") return;
    this.#emit(event, nowMs);
    this.#ended("shortage", nowMs);
  }

  #exited(exit: Exit, nowMs: number): void {
    const wasSignaled = this.#phase === "killing" || this.#isRestartAsked;
    // The exit of a short task can be reported before its start.
    if (this.#phase === "starting") this.#started(nowMs, true);
    if (!this.hasProcess) return;
    this.#disarm("kill", "shutdown-delay");
    this.#do({ kind: "release", run: this.#run });
    this.#emit(events.terminated(exit), nowMs);
    if (this.#isEnding) return this.#killedAndDead(wasSignaled || exit.isInterrupted === true, nowMs);
    const hasFinished = !wasSignaled && isSuccess(exit) && !this.#spec.restart.onSuccess;
    if (this.#phase !== "running" && !hasFinished) return this.#stoppedForPause();
    if (this.#isRestartAsked) return this.#restartAsAsked(nowMs);
    this.#isRewound = exit.isReboot === true;
    if (exit.isReboot) return this.#ended("reboot", nowMs);
    this.#ended(isSuccess(exit) ? "success" : "failure", nowMs);
  }

  #killedAndDead(wasSignaled: boolean, nowMs: number): void {
    // A restart, `agent stop-tasks` or a daemon may have signaled the task although its shutdown delay has not passed.
    if (wasSignaled) this.#emit(events.killed(), nowMs);
    this.#die(false, nowMs);
  }

  /** Lets the restart policy decide what follows after a run has ended by itself. */
  #ended(cause: EndCause, nowMs: number): void {
    if (this.#isEnding) return this.#die(false, nowMs);
    const decision = this.#tracker.decide(this.#spec.restart, cause, nowMs, this.#random);
    this.#follow(decision, nowMs);
  }

  #follow(decision: RestartDecision, nowMs: number): void {
    if (decision.kind === "complete") return this.#die(false, nowMs);
    if (decision.kind === "give-up") {
      this.#emit(events.notRestarting(decision.reason), nowMs);
      return this.#die(true, nowMs);
    }
    this.#backOff(decision.reason, decision.delayNs, nowMs);
  }

  #restartAsAsked(nowMs: number): void {
    const isFailing = this.#isFailing;
    this.#isRestartAsked = false;
    this.#isFailing = false;
    if (isFailing) return this.#ended("failure", nowMs);
    if (!this.#isRewound) return this.#backOff("", 0, nowMs);
    this.#phase = "waiting";
    this.#countRestart("", 0, nowMs);
  }

  #countRestart(reason: string, delayNs: number, nowMs: number): void {
    const { restarts } = this.#state;
    this.#state = { ...this.#state, state: "pending", restarts: restarts + 1, lastRestartMs: nowMs };
    this.#emit(events.restarting(reason, delayNs), nowMs);
  }

  #backOff(reason: string, delayNs: number, nowMs: number): void {
    this.#phase = "backoff";
    this.#countRestart(reason, delayNs, nowMs);
    this.#restartDueMs = nowMs + Math.ceil(delayNs / 1e6);
    if (delayNs === 0) this.#endBackoff();
    else this.#arm("restart", delayNs / 1e6);
  }

  #endBackoff(): void {
    if (this.#isRewound) this.#phase = "waiting";
    else this.#launchAgain();
  }

  /** Prepares the directory again, because the last run may have damaged it. */
  #launchAgain(): void {
    this.#phase = "preparing";
    this.#do({ kind: "prepare" });
  }

  #timer(timer: TaskTimer, nowMs: number): void {
    if (timer === "restart" && this.#phase === "backoff") this.#endBackoff();
    if (timer === "shutdown-delay" && this.#phase === "delaying") this.#announceKill(nowMs);
    if (timer === "kill" && this.#phase === "killing") this.#signal(FORCE_KILL);
    if (timer === "kill" && this.#phase === "running" && this.#isRestartAsked) this.#signal(FORCE_KILL);
  }

  #kill(why: EventDraft | undefined, skipShutdownDelay: boolean, nowMs: number): void {
    if (skipShutdownDelay) this.#skipsShutdownDelay = true;
    if (this.#isEnding) return this.#hurry(nowMs);
    this.#isEnding = true;
    if (why) this.#emit(why, nowMs);
    if (this.#phase === "waiting" || this.#phase === "paused") return this.#die(false, nowMs);
    if (this.#phase === "running") return this.#beginKill(nowMs);
    if (this.#phase !== "backoff") return;
    this.#disarm("restart");
    this.#emit(events.killed(), nowMs);
    this.#die(false, nowMs);
  }

  /** Ends a shutdown delay early, because a second kill asked to skip it. */
  #hurry(nowMs: number): void {
    if (this.#phase !== "delaying" || !this.#skipsShutdownDelay) return;
    this.#disarm("shutdown-delay");
    this.#announceKill(nowMs);
  }

  #beginKill(nowMs: number): void {
    const delayNs = this.#spec.shutdownDelayNs;
    if (delayNs === 0 || this.#skipsShutdownDelay) return this.#announceKill(nowMs);
    this.#phase = "delaying";
    this.#delayedRun = this.#run;
    this.#emit(events.shutdownDelay(delayNs), nowMs);
    this.#arm("shutdown-delay", delayNs / 1e6);
  }

  #announceKill(nowMs: number): void {
    this.#emit(events.killing(this.#spec.killTimeoutNs), nowMs);
    this.#sendKill();
  }

  #sendKill(): void {
    this.#phase = "killing";
    this.#signal(this.#spec.killSignal);
    this.#arm("kill", this.#spec.killTimeoutNs / 1e6);
  }

  #restart(reason: string, isFailure: boolean, nowMs: number): void {
    if (this.#phase !== "running" || this.#isEnding || this.#isRestartAsked) return;
    this.#isRestartAsked = true;
    this.#isFailing = isFailure;
    this.#emit(events.restartSignaled(reason), nowMs);
    this.#stopForRestart();
  }

  #stopForRestart(): void {
    this.#signal(this.#spec.killSignal);
    this.#arm("kill", this.#spec.killTimeoutNs / 1e6);
  }

  #die(failed: boolean, nowMs: number): void {
    this.#phase = "dead";
    this.#state = { ...this.#state, state: "dead", failed: failed || this.#state.failed, finishedAtMs: nowMs };
  }

  #emit(event: EventDraft, nowMs: number): void {
    const stampedEvent: TaskEvent = stamped(event, nowMs);
    this.#state = { ...this.#state, events: appendEvent(this.#state.events, stampedEvent) };
  }

  #signal(signal: string): void {
    this.#do({ kind: "signal", run: this.#run, signal });
  }

  #arm(timer: TaskTimer, delayMs: number): void {
    this.#do({ kind: "arm", timer, delayMs: Math.max(0, Math.ceil(delayMs)) });
  }

  #disarm(...timers: readonly TaskTimer[]): void {
    for (const timer of timers) this.#do({ kind: "disarm", timer });
  }

  #do(effect: TaskEffect): void {
    this.#effects.push(effect);
  }
}
