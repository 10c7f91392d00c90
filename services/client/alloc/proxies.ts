import type { Clock } from "#core/base";
import { proxiesIn, type TaskGroup } from "#core/model";
import { type ChecksHealth, type EventDraft, events } from "#core/runner";
import type { ServedProxy } from "./proxy-contract.ts";

const PROBLEM_LENGTH = 500;
/** The maximum number of events about the problems of one run, so that they cannot push out all other events. */
const NOTES_MAX = 4;

interface ProxyHooks {
  readonly changed: () => void;
  readonly note: (event: EventDraft) => void;
}

interface Run {
  readonly served: ServedProxy;
  acceptedAtMs?: number;
  problem?: string | undefined;
  notes: number;
}

/** Tracks whether the proxies of one allocation have accepted their configuration. */
export class AllocProxies {
  readonly #clock: Clock;
  readonly #hooks: ProxyHooks;
  readonly #runs = new Map<string, Run>();
  /** The tasks whose Envoy this agent has started, as opposed to those that it has taken over. */
  readonly #started = new Set<string>();
  readonly #closePrevious = new Map<string, () => void>();
  readonly #listeners = new Set<() => void>();
  readonly #isRestored: boolean;

  constructor(clock: Clock, hooks: ProxyHooks, isRestored: boolean) {
    this.#clock = clock;
    this.#hooks = hooks;
    this.#isRestored = isRestored;
  }

  /** Call this before each start of a proxy's task. */
  starting(task: string): void {
    this.#started.add(task);
  }

  /**
   * Starts tracking the control plane of a task, until the result is disposed. The control plane is then closed as soon as
   * the next run has its own, or `over` has aborted. Closing it earlier would drop the data that the next run needs, and
   * the servers may be unreachable.
   */
  add(task: string, served: ServedProxy, over: AbortSignal): Disposable {
    const run = { served, notes: 0 };
    this.#closePrevious.get(task)?.();
    this.#runs.set(task, run);
    this.changed(task);
    return {
      [Symbol.dispose]: () => {
        if (this.#runs.get(task) === run) this.#runs.delete(task);
        if (over.aborted) served[Symbol.dispose]();
        else this.#closeLater(task, served, over);
      },
    };
  }

  #closeLater(task: string, served: ServedProxy, over: AbortSignal): void {
    const close = (): void => {
      over.removeEventListener("abort", close);
      this.#closePrevious.delete(task);
      served[Symbol.dispose]();
    };
    this.#closePrevious.get(task)?.();
    this.#closePrevious.set(task, close);
    over.addEventListener("abort", close);
  }

  changed(task: string): void {
    const run = this.#runs.get(task);
    if (!run) return;
    const problem = run.served.problem?.slice(0, PROBLEM_LENGTH);
    const isNewlyAccepted = run.served.hasAccepted && run.acceptedAtMs === undefined;
    if (!isNewlyAccepted && problem === run.problem) return;
    if (isNewlyAccepted) run.acceptedAtMs = this.#clock.monotonicMs();
    if (problem !== undefined && problem !== run.problem && run.notes++ < NOTES_MAX)
      this.#hooks.note(events.hookMessage(`Proxy ${task}: ${problem}`));
    run.problem = problem;
    this.#hooks.changed();
    for (const listener of this.#listeners) listener();
  }

  listen(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /**
   * Whether a proxy can take requests. An Envoy that was taken over from an earlier agent always can, because it has
   * kept its configuration.
   */
  isServing(task: string): boolean {
    return (this.#isRestored && !this.#started.has(task)) || this.#runs.get(task)?.acceptedAtMs !== undefined;
  }

  troubleOf(task: string): string {
    return `proxy ${task} has not accepted its configuration: ${this.#runs.get(task)?.problem ?? "Envoy has not answered yet"}`;
  }

  health(group: TaskGroup): ChecksHealth {
    let passingMs = Infinity;
    for (const { task } of proxiesIn(group)) {
      const acceptedAtMs = this.#runs.get(task.name)?.acceptedAtMs;
      if (acceptedAtMs === undefined) return { passingMs: 0, trouble: this.troubleOf(task.name) };
      passingMs = Math.min(passingMs, this.#clock.monotonicMs() - acceptedAtMs);
    }
    return { passingMs, trouble: undefined };
  }

  async drain(): Promise<void> {
    const serving = [...this.#runs].filter(([task]) => this.isServing(task));
    await Promise.all(serving.map(([, { served }]) => served.drain()));
  }

  reports(): Promise<object[]> {
    return Promise.all([...this.#runs].map(async ([task, { served }]) => ({ Task: task, ...(await served.report()) })));
  }
}
