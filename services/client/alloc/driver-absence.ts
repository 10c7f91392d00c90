import { err, ok, type Result, type Timers } from "#core/base";
import { type EventDraft, events } from "#core/runner";
import type { Driver } from "#client/driver/contract";
import { sleep } from "#client/waiting";

export const ASK_EVERY_MS = 1_000;

interface Patience {
  readonly timers: Timers;
  readonly signal: AbortSignal;
  /** Called once, if the first attempt does not reach the driver. */
  readonly waits: (reason: string) => void;
}

export function meansAbsence(result: Result<unknown> | undefined): boolean {
  return result?.ok === false && result.failure.code === "unavailable";
}

/**
 * Repeats a request about a run until it reaches the driver. Returns undefined if the signal aborts first. The wait needs
 * no limit of its own: it ends with the run, and nothing else can be done to a task whose driver is away.
 */
export async function outlastAbsence<T>(
  { timers, signal, waits }: Patience,
  attempt: () => Promise<Result<T>>,
): Promise<Result<T> | undefined> {
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const result = await attempt();
    if (result.ok || !meansAbsence(result)) return result;
    if (isFirst && !signal.aborted) waits(result.failure.message);
    await sleep(timers, ASK_EVERY_MS, signal);
  }
  return undefined;
}

export function waitingEvent(what: string, reason: string): EventDraft {
  return events.hookMessage(`The node waits for the driver to ${what}: ${reason}`);
}

interface HeldRequestsPorts {
  readonly task: { readonly driver: Driver; readonly isUnsure: boolean; readonly hasUnreportedExit: boolean };
  readonly timers: Timers;
  readonly liveRunId: () => string | undefined;
  readonly ending: () => AbortSignal;
  readonly note: (event: EventDraft) => void;
}

/**
 * Holds back the requests that end a run until the run is known to be alive. A task may finish its work while its driver
 * is away, and would run again if the request were taken for the cause of that exit.
 */
export class HeldRequests {
  readonly #ports: HeldRequestsPorts;
  readonly #held = new Map<string, Promise<void>>();

  constructor(ports: HeldRequestsPorts) {
    this.#ports = ports;
  }

  /** Calls `act` unless the current run turns out to have exited. Of equal requests that wait, only the first counts. */
  unlessExited(verb: "restart" | "stop", act: () => void): Promise<void> {
    const { task, liveRunId } = this.#ports;
    const runId = liveRunId();
    if (task.hasUnreportedExit) return Promise.resolve();
    if (runId === undefined || !task.driver.confirm) return Promise.resolve(act());
    const key = `${verb} ${runId}`;
    const held = this.#held.get(key) ?? this.#hold(verb, runId, act).finally(() => this.#held.delete(key));
    this.#held.set(key, held);
    return held;
  }

  async #hold(verb: string, runId: string, act: () => void): Promise<void> {
    const { task, timers, liveRunId, ending, note } = this.#ports;
    const signal = ending();
    const waits = (reason: string): void => note(waitingEvent(`${verb} the task`, reason));
    // A driver does not know a run that it has not recovered yet, and would say that it has ended.
    const seen = await outlastAbsence({ timers, signal, waits }, async () =>
      task.isUnsure
        ? err("unavailable", "the agent is still taking over the task")
        : ((await task.driver.confirm?.(runId)) ?? ok(undefined)),
    );
    if (seen?.ok && !signal.aborted && liveRunId() === runId && !task.hasUnreportedExit) act();
  }
}
