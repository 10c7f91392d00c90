import { type AllocListStub, failureText, lastTrouble, startObstacle, type TaskFailure } from "#core/model";

type Tasks = Pick<AllocListStub, "id" | "taskStates">;
type ShowId = (id: string) => string;

export interface Explanation {
  readonly reason: string;
  /** Names the command that shows what the task wrote. It is undefined if the task has never run. */
  readonly hint: string | undefined;
}

/** Says why this allocation does not work. Returns undefined if nothing is known to be wrong with it. */
export function explainFailure(alloc: Tasks, program: string, show: ShowId): Explanation | undefined {
  const failure = lastTrouble(alloc.taskStates);
  return failure && explain(alloc, failure, program, show);
}

/**
 * Says why a task of this allocation waits for its next attempt, if one does. The status of the allocation does not
 * show this. A restart that somebody has asked for has no delay, so it does not count.
 */
export function explainRetry(alloc: Tasks, program: string, show: ShowId): Explanation | undefined {
  const failure = retriedFailure(alloc);
  if (!failure) return undefined;
  const { reason, hint } = explain(alloc, failure, program, show);
  return { reason: `${reason}; the task waits for its next attempt`, hint };
}

export function awaitsRetry(alloc: Tasks): boolean {
  return retriedFailure(alloc) !== undefined;
}

function retriedFailure({ taskStates }: Tasks): TaskFailure | undefined {
  for (const [task, { state, events }] of Object.entries(taskStates ?? {})) {
    const [event, restart] = events?.slice(-2) ?? [];
    if (state === "pending" && event && restart?.type === "Restarting" && restart.startDelay !== 0)
      return { task, event };
  }
  return undefined;
}

/** Says what a task of this allocation waits for before it can start, such as the data of a template. */
export function explainObstacle(alloc: Tasks, show: ShowId): Explanation | undefined {
  const obstacle = startObstacle(alloc.taskStates);
  return (
    obstacle && {
      reason: `Allocation ${JSON.stringify(show(alloc.id))} waits: ${failureText(obstacle)}`,
      hint: undefined,
    }
  );
}

function explain({ id, taskStates }: Tasks, failure: TaskFailure, program: string, show: ShowId): Explanation {
  const hasRun = (taskStates?.[failure.task]?.startedAtMs ?? null) !== null;
  const command = `${program} alloc logs -stderr ${show(id)} ${failure.task}`;
  return {
    reason: `Allocation ${JSON.stringify(show(id))}: ${failureText(failure)}`,
    hint: hasRun ? `\`${command}\` shows what it wrote` : undefined,
  };
}
