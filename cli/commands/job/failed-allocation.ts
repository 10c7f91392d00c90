import { type AllocListStub, failureText, lastTrouble } from "#core/model";

export interface Explanation {
  readonly reason: string;
  /** Names the command that shows what the task wrote. It is undefined if the task has never run. */
  readonly hint: string | undefined;
}

/** Says why this allocation does not work. Returns undefined if nothing is known to be wrong with it. */
export function explainFailure(
  { id, taskStates }: AllocListStub,
  program: string,
  show: (id: string) => string,
): Explanation | undefined {
  const failure = lastTrouble(taskStates);
  if (failure === undefined) return undefined;
  const hasRun = (taskStates?.[failure.task]?.startedAtMs ?? null) !== null;
  const command = `${program} alloc logs -stderr ${show(id)} ${failure.task}`;
  return {
    reason: `Allocation ${JSON.stringify(show(id))}: ${failureText(failure)}`,
    hint: hasRun ? `\`${command}\` shows what it wrote` : undefined,
  };
}
