import type { TaskEvent, TaskState } from "./task-state.ts";

type TaskStates = Readonly<Record<string, TaskState>> | null;

/** The types of the events that say why a task cannot start. Problems with Vault and Consul appear as hook messages. */
const OBSTACLE_TYPES = new Set<TaskEvent["type"]>([
  "Template",
  "Failed Artifact Download",
  "Setup Failure",
  "Driver Failure",
  "Task hook message",
  "Task hook failed",
]);

export interface TaskFailure {
  readonly task: string;
  readonly event: TaskEvent;
}

/**
 * Finds the latest event that explains why a task failed: its exit, or a step that did not succeed. Events that merely
 * follow from a failure, such as `Not Restarting`, do not count.
 */
export function lastFailure(states: TaskStates): TaskFailure | undefined {
  return latest(states, ownFailures) ?? latest(states, (events) => events.filter(isFailure));
}

/**
 * Finds the event that explains why an allocation does not work. Unlike `lastFailure`, this also covers an allocation
 * whose tasks run but are unhealthy.
 */
export function lastTrouble(states: TaskStates): TaskFailure | undefined {
  const unhealthy = latest(states, (events) => events.filter(({ type }) => type === "Alloc Unhealthy"));
  return latest(states, ownFailures) ?? unhealthy ?? lastFailure(states);
}

/** Finds the newest reason why a pending task cannot start. Reasons from before its last run are outdated. */
export function startObstacle(states: TaskStates): TaskFailure | undefined {
  const pending = Object.entries(states ?? {}).filter(([, state]) => state?.state === "pending");
  return latest(Object.fromEntries(pending), (events) => {
    const sinceStart = events.slice(events.findLastIndex(({ type }) => type === "Started") + 1);
    return sinceStart.filter(({ type }) => OBSTACLE_TYPES.has(type));
  });
}

function latest(states: TaskStates, select: (events: readonly TaskEvent[]) => TaskEvent[]): TaskFailure | undefined {
  const found = Object.entries(states ?? {}).flatMap(([task, { events }]) =>
    select(events ?? []).map((event) => ({ task, event })),
  );
  return found.toSorted((left, right) => left.event.timeMs - right.event.timeMs).at(-1);
}

/**
 * Returns the failures of a task, except for exits that Drover caused by stopping it. Those exits would hide the reason
 * for the stop.
 */
function ownFailures(events: readonly TaskEvent[]): TaskEvent[] {
  const wasStopped = (at: number): boolean =>
    events.slice(0, at).findLast(({ type }) => type === "Killing" || type === "Started")?.type === "Killing";
  return events.filter((event, at) => isFailure(event) && !(event.type === "Terminated" && wasStopped(at)));
}

function isFailure(event: TaskEvent): boolean {
  if (event.exitCode !== 0 || event.signal !== 0) return true;
  const { setupError, driverError, downloadError, validationError, vaultError } = event;
  return [setupError, driverError, downloadError, validationError, vaultError].some((text) => text !== "");
}

/** Describes a failure, as in `Task "web": Terminated: Exit Code: 3`. */
export function failureText({ task, event }: TaskFailure): string {
  return `Task ${JSON.stringify(task)}: ${event.type}: ${event.displayMessage}`;
}
