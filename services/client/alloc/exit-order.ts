import type { AllocEffect } from "#core/runner";
import type { Driver, ExitTime } from "#client/driver/contract";
import type { NamedTimers } from "./named-timers.ts";

/** Closer times prove no order, because a disk that recovers from a stall records all waiting exits at once. */
const SIMULTANEOUS_MS = 1_000;
/** A driver can stop expecting an exit without saying so, for example when it loses sight of a container. */
const RECHECK_MS = 200;
/** The longest wait for a task that cannot be recovered, or for an exit status from a daemon or plugin that is away. */
export const UNSURE_WAIT_MS = 60_000;

interface OrderedTask {
  /** Whether the success of this task can finish the work of its allocation. */
  readonly canFinishWork: boolean;
  readonly driver: Pick<Driver, "confirm">;
  readonly isUnsure: boolean;
  readonly unreportedExitTimeMs: ExitTime | undefined;
}

interface Setback {
  readonly task: OrderedTask;
  /** This is set if the setback is the task's exit. */
  readonly exitTimeMs: ExitTime | undefined;
  readonly handle: () => void;
}

/**
 * Holds back anything that could fail a task while another task may have finished the work before it. Drivers report
 * exits in any order after a stall, and a failure that is handled too early would make finished work run again.
 */
export class Setbacks {
  readonly #timers: NamedTimers;
  readonly #tasks: () => Iterable<OrderedTask>;
  readonly #held = new Set<Setback>();
  #waitedMs = 0;

  constructor(timers: NamedTimers, tasks: () => Iterable<OrderedTask>) {
    this.#timers = timers;
    this.#tasks = tasks;
  }

  add(task: OrderedTask, handle: () => void, exitTimeMs?: ExitTime): void {
    this.#held.add({ task, exitTimeMs, handle });
    this.handleDue();
  }

  heldExitTimeMs(task: OrderedTask): ExitTime | undefined {
    return [...this.#held].find((held) => held.task === task && held.exitTimeMs !== undefined)?.exitTimeMs;
  }

  handleDue(): void {
    for (const setback of this.#held) {
      if ([...this.#tasks()].some((task) => this.#mayHaveFinishedBefore(task, setback))) continue;
      this.#held.delete(setback);
      setback.handle();
    }
    if (this.#held.size > 0) this.#timers.arm("setbacks", RECHECK_MS, () => this.#recheck());
  }

  #recheck(): void {
    this.#waitedMs += RECHECK_MS;
    this.handleDue();
  }

  #mayHaveFinishedBefore(task: OrderedTask, setback: Setback): boolean {
    if (task === setback.task || !task.canFinishWork || this.heldExitTimeMs(task) !== undefined) return false;
    const timeMs = task.unreportedExitTimeMs;
    const mayWait = this.#waitedMs < UNSURE_WAIT_MS;
    if (timeMs === undefined) return task.isUnsure && mayWait;
    if (task.driver.confirm && !mayWait) return false;
    if (timeMs === "unknown" || typeof setback.exitTimeMs !== "number") return true;
    return timeMs < setback.exitTimeMs + SIMULTANEOUS_MS;
  }
}

export function isRecovery(effect: AllocEffect): boolean {
  return effect.kind === "task" && effect.effect.kind === "recover";
}

/**
 * Orders the recoveries of tasks by the times of their exits. Otherwise the success of a main task could hide the
 * earlier failure of its sidecar.
 */
export function earliestExitFirst(
  effects: readonly AllocEffect[],
  tasks: ReadonlyMap<string, OrderedTask>,
): AllocEffect[] {
  const timeOf = (effect: AllocEffect): number => {
    const timeMs = effect.kind === "task" ? tasks.get(effect.task)?.unreportedExitTimeMs : undefined;
    return typeof timeMs === "number" ? timeMs : Number.MAX_SAFE_INTEGER;
  };
  return effects.toSorted((one, other) => timeOf(one) - timeOf(other));
}
