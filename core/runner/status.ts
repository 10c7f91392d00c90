import { isTaskPaused, type TaskState } from "#core/model";

export interface DescribedStatus {
  readonly status: "pending" | "running" | "complete" | "failed" | "lost";
  readonly description: string;
}

/**
 * Derives the status of an allocation from the states of its tasks. `hasRun` says that its main tasks have started, or
 * would have if they were not paused. Before that, an allocation in which no task runs is pending; after that, it
 * counts as running until all tasks are dead.
 */
export function clientStatus(tasks: Iterable<TaskState>, hasRun: boolean): DescribedStatus {
  const states = [...tasks];
  if (states.some((task) => task.failed)) return { status: "failed", description: "Failed tasks" };
  if (states.some((task) => task.state === "running")) return running;
  if (states.every((task) => task.state === "dead"))
    return { status: "complete", description: "All tasks have completed" };
  if (hasRun && states.some(isTaskPaused)) return { ...running, description: "Tasks are paused" };
  return hasRun ? running : { status: "pending", description: "No tasks have started" };
}

const running: DescribedStatus = { status: "running", description: "Tasks are running" };
