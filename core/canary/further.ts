import type { CheckOutcome, Limits } from "./outcome.ts";

/**
 * An extra check of a canary: a Prometheus query, a web page or a program. It complements the built-in check, which
 * uses the request counters of the callers' proxies.
 */
export interface FurtherCheck {
  readonly name: string;
  /** The time between two runs. Without it, the plan's interval applies. */
  readonly intervalMs?: number;
  /**
   * The timeout of one run, which is at most the interval. Without it, a run may take ten seconds or the interval,
   * whichever is shorter.
   */
  readonly timeoutMs?: number;
  /** The number of runs that may fail in the whole rollout; one more failure causes a rollback. */
  readonly failedChecks: number;
  readonly source: CheckSource;
}

export type CheckSource = PrometheusSource | WebSource | CommandSource;

/** An instant query (`GET /api/v1/query`). Every sample of its result must be within the given limits. */
export interface PrometheusSource extends Headers, Limits {
  readonly kind: "prometheus";
  readonly address: string;
  readonly query: string;
}

/** A web page that must answer with the given status. */
export interface WebSource extends Headers {
  readonly kind: "web";
  readonly url: string;
  readonly status: number;
}

/** A program and its arguments, started without a shell. */
export interface CommandSource {
  readonly kind: "command";
  readonly args: readonly string[];
}

/**
 * The HTTP headers of a request. The plan is stored and shown, so it must not contain secrets: a secret header only
 * says where its value is found, as `env:NAME` or `file:PATH`.
 */
export interface Headers {
  readonly headers: Readonly<Record<string, string>>;
  readonly secretHeaders: Readonly<Record<string, string>>;
}

const TIMEOUT_MS = 10_000;

/** Returns the timeout of one run of the check; `usualMs` is the plan's interval. */
export function checkTimeoutMs({ timeoutMs, intervalMs }: FurtherCheck, usualMs: number): number {
  return timeoutMs ?? Math.min(TIMEOUT_MS, intervalMs ?? usualMs);
}

/** Identifies one run of a check, so that a late outcome is not taken for that of a newer run. */
export interface CheckRun {
  readonly name: string;
  readonly run: number;
}

/** Keeps track of when each further check is due and what its last run in this window found. */
export class CheckRounds {
  readonly #checks: readonly FurtherCheck[];
  readonly #intervalMs: number;
  readonly #dueMs = new Map<string, number>();
  readonly #running = new Map<string, number>();
  readonly #latest = new Map<string, CheckOutcome>();
  #run = 0;

  constructor(checks: readonly FurtherCheck[], intervalMs: number) {
    this.#checks = checks;
    this.#intervalMs = intervalMs;
  }

  /**
   * Begins a new window. Earlier outcomes, and runs that are still under way, say nothing about the new window and are
   * forgotten.
   */
  open(nowMs: number): void {
    this.#running.clear();
    this.#latest.clear();
    for (const check of this.#checks) this.#dueMs.set(check.name, nowMs + this.#intervalOf(check));
  }

  /** Returns the runs to start now. A check that is still running is not started again. */
  due(nowMs: number): CheckRun[] {
    const due = this.#checks.filter(
      ({ name }) => !this.#running.has(name) && nowMs >= (this.#dueMs.get(name) ?? Infinity),
    );
    return due.map((check) => {
      const run = ++this.#run;
      this.#running.set(check.name, run);
      this.#dueMs.set(check.name, nowMs + this.#intervalOf(check));
      return { name: check.name, run };
    });
  }

  /** Records the outcome of a run and returns its check, or undefined if the run belongs to an earlier window. */
  take({ name, run }: CheckRun, outcome: CheckOutcome): FurtherCheck | undefined {
    if (this.#running.get(name) !== run) return undefined;
    this.#running.delete(name);
    this.#latest.set(name, outcome);
    return this.#checks.find((check) => check.name === name);
  }

  latest(name: string): CheckOutcome | undefined {
    return this.#latest.get(name);
  }

  /** Says why the further checks have not all passed. Returns undefined when all have passed and none is running. */
  get missing(): string | undefined {
    for (const { name } of this.#checks) {
      const latest = this.#latest.get(name);
      if (latest === undefined || this.#running.has(name)) return `the check ${name} has not ended`;
      if (latest.verdict !== "pass") return `the check ${name}: ${latest.reason}`;
    }
    return undefined;
  }

  #intervalOf({ intervalMs }: FurtherCheck): number {
    return intervalMs ?? this.#intervalMs;
  }
}
