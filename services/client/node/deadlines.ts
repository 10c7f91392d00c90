import { longestStopNs } from "#core/store";
import type { AllocRunner } from "#client/alloc";
import type { GuardedRun, WatchdogLink } from "#client/supervisor";
import { groupIn } from "./occupancy.ts";

/** The lower bound for `stop_on_client_after`. A node needs this long to notice that no server answers. */
const LIMIT_MIN_MS = 2_000;

interface Guarded {
  readonly runner: AllocRunner;
  readonly deadlineMs: number;
}

export function silenceLimitMs(stopWithoutServerNs: number): number {
  return Math.max(LIMIT_MIN_MS, stopWithoutServerNs / 1e6);
}

/**
 * Tells the watchdog when to kill the tasks that have `stop_on_client_after`. A deadline includes the longest orderly
 * stop, as the wait of the servers does, so the watchdog acts only if this agent is dead, suspended or blocked.
 */
export class Deadlines {
  readonly #watchdog: Pick<WatchdogLink, "guard" | "close">;
  readonly #guarded = new Map<string, Guarded>();

  constructor(watchdog: Pick<WatchdogLink, "guard" | "close">) {
    this.#watchdog = watchdog;
  }

  /** Counts all deadlines from `contactMs`, which is a time since the machine booted. */
  renew(runners: Iterable<AllocRunner>, contactMs: number): void {
    const hadAny = this.#guarded.size > 0;
    this.#guarded.clear();
    for (const runner of runners) {
      const { stopWithoutServerNs, allocation } = runner;
      const group = stopWithoutServerNs !== null && !runner.isDone && groupIn(allocation);
      if (!group) continue;
      const deadlineMs = contactMs + silenceLimitMs(stopWithoutServerNs) + longestStopNs(group) / 1e6;
      this.#guarded.set(allocation.id, { runner, deadlineMs });
    }
    if (hadAny || this.#guarded.size > 0) this.#tell();
  }

  changed(allocId: string): void {
    if (this.#guarded.has(allocId)) this.#tell();
  }

  close(): void {
    this.#guarded.clear();
    this.#watchdog.close();
  }

  #tell(): void {
    this.#watchdog.guard([...this.#guarded.values()].flatMap(runsOf));
  }
}

/** Poststop tasks are left out, because they run after the stop and have no time limit. */
function runsOf({ runner, deadlineMs }: Guarded): GuardedRun[] {
  const poststop = groupIn(runner.allocation)?.tasks?.filter(({ lifecycle }) => lifecycle?.hook === "poststop");
  return runner
    .liveTasks()
    .filter(({ task }) => !poststop?.some(({ name }) => name === task))
    .map(({ runId, driver }) => ({ runId, deadlineMs, processes: driver.processesOf?.(runId) }));
}
