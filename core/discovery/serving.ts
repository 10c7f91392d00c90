import { isTaskPaused } from "#core/model";
import type { AllocMachine } from "#core/runner";

/** The parts of an allocation whose services answer at this moment. */
export interface Serving {
  /** Whether the services of the group answer. */
  readonly group: boolean;
  /** The names of the tasks whose services answer. */
  readonly tasks: readonly string[];
}

const NOTHING: Serving = { group: false, tasks: [] };

/**
 * Decides which services answer. Those of a task answer while it runs. Those of the group answer from the time when all
 * main tasks have started, and also while one of them is restarted. All are withdrawn as soon as the allocation is told
 * to stop, so that callers can notice during its shutdown delay. Paused tasks do not count.
 */
export function servingNow(machine: Pick<AllocMachine, "isStopping" | "tasks">): Serving {
  const tasks = [...machine.tasks];
  if (machine.isStopping || tasks.some(({ state }) => state.failed)) return NOTHING;
  const mains = tasks.filter(({ spec, state }) => spec.stage === "main" && !isTaskPaused(state));
  const haveStarted = mains.every(({ state }) => (state.startedAtMs ?? 0) > 0);
  return {
    group: haveStarted && mains.some((task) => !task.isDead && !task.isEnding),
    tasks: tasks.filter((task) => task.phase === "running" && !task.isEnding).map(({ spec }) => spec.name),
  };
}
