import { type TimerHandle, withEllipsis } from "#core/base";
import { afterAnswer, type Check, type CheckState, isRestartDue, newCheckState, nextCheckMs } from "#core/discovery";
import type { CheckResult } from "#core/model";
import type { ChecksHealth } from "#core/runner";
import type { AllocEnvironment } from "./contract.ts";

export type WasReady = (serviceKey: string) => boolean | undefined;

export interface CheckHooks {
  /** Called when an answer changes whether a service is ready, or whether all awaited checks pass. */
  readonly changed: () => void;
  /** Called when the tasks of a check must be restarted. */
  readonly restart: (check: Pick<Check, "name" | "restart">) => void;
  /**
   * Returns the shortest uptime of these tasks (of the main tasks if none is named), or undefined if one is not
   * running.
   */
  readonly upMs: (tasks: readonly string[]) => number | undefined;
}

interface Running {
  readonly check: Check;
  /** The check as JSON, for detecting changes. */
  readonly text: string;
  readonly stop: AbortController;
  state: CheckState;
  /** The time of the last answer. 0 if there was none. */
  answeredAtMs: number;
  timer: TimerHandle | undefined;
}

/** Without a reason, `abort` would build an error with a stack trace for every check. */
const NOT_WANTED = new Error("the check is no longer wanted");

/** Runs the checks of one allocation. */
export class AllocChecks {
  readonly #environment: AllocEnvironment;
  readonly #hooks: CheckHooks;
  readonly #running = new Map<string, Running>();
  /** The number of checks that do not pass, by the key of their service. */
  readonly #failingOf = new Map<string, number>();
  #awaitedFailing = 0;

  constructor(environment: AllocEnvironment, hooks: CheckHooks) {
    this.#environment = environment;
    this.#hooks = hooks;
  }

  /**
   * Replaces the set of running checks. Unchanged checks keep running. New checks begin with the readiness that
   * `wasReady` returns for the key of their service, if any.
   */
  update(checks: readonly Check[], wasReady?: WasReady): void {
    const wanted = new Map(checks.map((check) => [check.id, { check, text: JSON.stringify(check) }]));
    for (const [id, running] of this.#running) if (wanted.get(id)?.text !== running.text) this.#end(running);
    for (const [id, { check, text }] of wanted)
      if (!this.#running.has(id)) this.#begin(check, text, wasReady?.(check.serviceKey));
  }

  /** The keys of the services with a check that does not pass. */
  get notReady(): ReadonlySet<string> {
    return new Set(this.#failingOf.keys());
  }

  /** The key of each service that has checks, and whether all of them pass. */
  get readiness(): [string, boolean][] {
    const keys = new Set([...this.#running.values()].map(({ check }) => check.serviceKey));
    return [...keys].map((key) => [key, !this.#failingOf.has(key)]);
  }

  /** The combined health of the checks that a rollout waits for: how long all have been passing, or which one fails. */
  get health(): ChecksHealth {
    const awaited = [...this.#running.values()].filter(({ check }) => check.isAwaited);
    const nowMs = this.#environment.clock.monotonicMs();
    const failing = awaited.find(({ state }) => state.passingSinceMs === undefined);
    const trouble = failing && `check ${JSON.stringify(failing.check.name)} does not pass: ${answerOf(failing.state)}`;
    const sinceMs = awaited.reduce((latest, { state }) => Math.max(latest, state.passingSinceMs ?? nowMs), -Infinity);
    return { trouble, passingMs: nowMs - sinceMs };
  }

  /** The results by the ids of their checks. `name` is the name of the allocation. */
  results(name: string): Record<string, CheckResult> {
    return Object.fromEntries([...this.#running].map(([id, running]) => [id, resultOf(running, name)]));
  }

  #begin(check: Check, text: string, wasReady: boolean | undefined): void {
    const state = newCheckState(check, this.#environment.clock.monotonicMs(), wasReady);
    const stop = new AbortController();
    const running: Running = { check, text, stop, state, answeredAtMs: 0, timer: undefined };
    this.#running.set(check.id, running);
    if (!passes(state)) this.#countFailing(check, 1);
    void this.#ask(running);
  }

  /** Returns whether the allocation must be told. It looks at all its checks then, which is too costly for every answer. */
  #countFailing({ serviceKey, isAwaited }: Check, change: 1 | -1): boolean {
    const count = (this.#failingOf.get(serviceKey) ?? 0) + change;
    if (count > 0) this.#failingOf.set(serviceKey, count);
    else this.#failingOf.delete(serviceKey);
    if (isAwaited) this.#awaitedFailing += change;
    const threshold = change === 1 ? 1 : 0;
    return count === threshold || (isAwaited && this.#awaitedFailing === threshold);
  }

  #end({ check, state, stop, timer }: Running): void {
    if (!passes(state)) this.#countFailing(check, -1);
    this.#running.delete(check.id);
    timer?.cancel();
    stop.abort(NOT_WANTED);
  }

  async #ask(running: Running): Promise<void> {
    const { check, stop } = running;
    const { clock, timers, prober } = this.#environment;
    const answer = await prober.ask(check.probe, check.timeoutMs, stop.signal, this);
    if (stop.signal.aborted) return;
    const nowMs = clock.monotonicMs();
    const before = running.state;
    running.state = afterAnswer(check, before, answer, nowMs, this.#hooks.upMs(check.restart?.tasks ?? []));
    running.answeredAtMs = clock.nowMs();
    running.timer = timers.after(nextCheckMs(check, running.state, nowMs), () => void this.#ask(running));
    if (passes(running.state) !== passes(before) && this.#countFailing(check, passes(before) ? 1 : -1))
      this.#hooks.changed();
    if (!isRestartDue(check, running.state)) return;
    running.state = { ...running.state, failures: 0 };
    this.#hooks.restart(check);
  }
}

function passes({ status }: CheckState): boolean {
  return status === "success";
}

const ANSWER_LENGTH = 200;

/** Shortens the answer of a check to a single line, because it may be a whole page. */
function answerOf({ statusCode, output }: CheckState): string {
  const line = output.replace(/\s+/g, " ").trim();
  const text = withEllipsis(line, ANSWER_LENGTH);
  return statusCode === 0 ? text : `${statusCode} ${text}`.trim();
}

function resultOf({ check, state, answeredAtMs }: Running, name: string): CheckResult {
  return {
    id: check.id,
    mode: check.isAwaited ? "healthiness" : "readiness",
    status: state.status,
    statusCode: state.statusCode,
    output: state.output,
    timestamp: Math.floor(answeredAtMs / 1000),
    group: name,
    task: check.task ?? "",
    service: check.service,
    check: check.name,
  };
}
