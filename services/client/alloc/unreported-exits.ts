import type { Clock } from "#core/base";
import type { AllocEffect, AllocMachine } from "#core/runner";
import { ASK_EVERY_MS, meansAbsence } from "./driver-absence.ts";
import { UNSURE_WAIT_MS } from "./exit-order.ts";
import type { NamedTimers } from "./named-timers.ts";
import type { TaskRunner } from "./task-runner.ts";

export type Transition = () => readonly AllocEffect[];

interface UnreportedExitsPorts {
  readonly machine: Pick<AllocMachine, "task" | "expectExit" | "exitIsLate" | "awaitsExit" | "stillRuns">;
  readonly clock: Clock;
  readonly tasks: ReadonlyMap<string, TaskRunner>;
  readonly timers: NamedTimers;
  readonly transition: (transition: Transition) => void;
  readonly stopIfUnwanted: () => void;
}

/** Keeps an allocation from acting on tasks that have exited before their drivers have said so. */
export class UnreportedExits {
  readonly #ports: UnreportedExitsPorts;
  /** The latest run of each task whose exit status the node has waited for. */
  readonly #waits = new Map<string, { readonly run: number | undefined; isOver: boolean }>();
  /** The runs whose drivers are being asked whether they are alive. */
  readonly #asked = new Set<string>();

  constructor(ports: UnreportedExitsPorts) {
    this.#ports = ports;
  }

  get arePossible(): boolean {
    return [...this.#ports.tasks.values()].some((task) => task.isUnsure || task.hasUnreportedExit);
  }

  /** Whether a stop could make finished work count as interrupted. */
  holdUpStop(): boolean {
    return this.holdUpNode() || (this.arePossible && this.#ports.machine.awaitsExit);
  }

  /**
   * Whether the node should wait for an exit status. A daemon or plugin may never come back, and must not keep the tasks
   * of other drivers from the node, so the wait for it is limited. It begins with the first call that finds the exit.
   */
  holdUpNode(): boolean {
    const isAwaited = (task: TaskRunner): boolean => task.isUnsure || (task.hasUnreportedExit && this.#mayWait(task));
    // All tasks are asked, because that begins their waits.
    return [...this.#ports.tasks.values()].filter(isAwaited).length > 0;
  }

  #mayWait(task: TaskRunner): boolean {
    const { name, driver } = task;
    if (!driver.confirm) return true;
    const { machine, timers, clock, transition, stopIfUnwanted } = this.#ports;
    const run = machine.task(name)?.liveRun;
    const known = this.#waits.get(name);
    if (known && known.run === run) return !known.isOver;
    const wait = { run, isOver: false };
    this.#waits.set(name, wait);
    timers.arm(`${name}/exit-status`, UNSURE_WAIT_MS, () => {
      wait.isOver = true;
      const isLate = task.hasUnreportedExit && machine.task(name)?.liveRun === run;
      transition(() => (isLate ? machine.exitIsLate(name, clock.nowMs()) : []));
      if (isLate) stopIfUnwanted();
    });
    return true;
  }

  /** Runs a transition that may kill tasks, after telling the state machine which of them it has to spare. */
  lookBefore(killing: Transition): void {
    const { machine, tasks, transition } = this.#ports;
    for (const task of tasks.values()) {
      if (task.hasUnreportedExit) {
        machine.expectExit(task.name);
        this.#mayWait(task);
      } else if (task.canFinishWork && !task.isUnsure) this.#spareUntilConfirmed(task);
    }
    transition(killing);
  }

  /** A driver that cannot see the process of a task may not have heard of its exit yet, so it has to ask first. */
  #spareUntilConfirmed(task: TaskRunner): void {
    const { machine, timers, clock, transition } = this.#ports;
    const { name, driver } = task;
    const state = machine.task(name);
    if (state?.phase !== "running" || !driver.confirm) return;
    const { run } = state;
    const runId = task.runId(run);
    if (driver.processesOf?.(runId) || this.#asked.has(runId)) return;
    const release = (): void => {
      for (const timer of ["confirm", "confirm-again"]) timers.disarm(`${runId}/${timer}`);
      this.#asked.delete(runId);
      if (state.liveRun === run && !task.hasUnreportedExit) transition(() => machine.stillRuns(name, clock.nowMs()));
    };
    const ask = async (): Promise<void> => {
      const seen = await driver.confirm?.(runId);
      if (!this.#asked.has(runId)) return;
      if (seen?.ok || state.liveRun !== run) release();
      else if (meansAbsence(seen)) timers.arm(`${runId}/confirm-again`, ASK_EVERY_MS, () => void ask());
    };
    this.#asked.add(runId);
    machine.expectExit(name);
    timers.arm(`${runId}/confirm`, UNSURE_WAIT_MS, release);
    void ask();
  }
}
