import { isTaskPaused, proxiesIn, type Service, type TaskGroup } from "#core/model";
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
 * Decides which services answer. A task's services answer while the task runs. The group's services answer once all
 * main tasks have started, even while one of those tasks is restarted. Paused tasks are ignored. All services are
 * withdrawn as soon as the allocation is told to stop, so that callers can switch to other instances during the
 * shutdown delay.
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

/**
 * Whether a service has a proxy that callers must avoid, because the proxy or the task behind it does not run. That
 * task is the one that the service names, or else any main task. Callers thus need not wait for a check to fail.
 */
export function isProxyUseless(service: Service, group: TaskGroup, serving: Serving): boolean {
  const proxy = proxiesIn(group).find((each) => each.service === service);
  if (!proxy) return false;
  const named = (group.tasks ?? []).filter(({ name }) => name === service.taskName);
  const behind = named.length > 0 ? named : (group.tasks ?? []).filter(({ lifecycle }) => !lifecycle?.hook);
  return !serving.tasks.includes(proxy.task.name) || !behind.some(({ name }) => serving.tasks.includes(name));
}
