import type { Logger } from "#core/base";
import type { AllocRunner } from "#client/alloc";

/**
 * Makes sure that this agent starts no more tasks, because another agent is the node. It stops what it has started
 * itself. Tasks that it has only taken over are left alone: if the data directory was copied within one machine, they
 * are the processes of the other agent. The exception is `stop_on_client_after`, which promises a single copy.
 */
export function standDown(runners: Iterable<AllocRunner>, logger: Logger): void {
  for (const runner of runners) {
    if (runner.isDone) continue;
    const { id: allocId, name } = runner.allocation;
    const mustStop = runner.stopWithoutServerNs !== null || hasStartedTasks(runner);
    const outcome = mustStop ? "stops" : "is neither started nor stopped here";
    logger.log("warn", `${name} ${outcome}, because another agent is this node`, { allocId });
    if (mustStop) runner.giveUp();
    else runner.detach();
  }
}

/** Whether this process has started one of the live tasks, or is starting it. */
function hasStartedTasks(runner: AllocRunner): boolean {
  const { taskStates } = runner.report;
  const states = runner.liveTasks().map(({ task }) => taskStates[task]);
  return states.some((task) => task?.state !== "running" || (task.startedAtMs ?? 0) >= performance.timeOrigin);
}
