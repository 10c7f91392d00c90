import { type Histogram, mergeHistograms, quantileOf, subtractHistogram } from "./histogram.ts";

/**
 * The requests to one version. `completed` counts every attempt that ended, `errors` those with a status of 5xx, and
 * `latencies` holds how long the answers took.
 */
export interface Tally {
  readonly completed: number;
  readonly errors: number;
  /** The number of attempts that were retries by the proxy. `completed` includes them. */
  readonly retries: number;
  /** Requests without an answer within a normal time. `completed` and `errors` include them. */
  readonly unanswered: number;
  readonly latencies: Histogram;
}

/**
 * The counters of a caller's proxy for one version since the proxy started, and the endpoints that it can reach now.
 */
export interface VersionReading extends Omit<Tally, "unanswered"> {
  /**
   * `started` counts the attempts that were sent to an endpoint; `active` is the number of them that still wait for an
   * answer.
   */
  readonly started: number;
  readonly active: number;
  /** The number of endpoints that can receive requests, or undefined if the proxy does not know the version. */
  readonly healthy: number | undefined;
  /** The number of endpoints that the proxy excludes because of their errors. */
  readonly ejected: number;
}

/** The state of one caller's proxy at one moment. */
export interface CallerReading {
  readonly id: string;
  /** Identifies the proxy's process. A new process counts from 0. */
  readonly process: string;
  /**
   * The share of the new version in the proxy's current configuration, in per cent. It is undefined if the proxy does
   * not answer or knows neither version.
   */
  readonly appliedPercent: number | undefined;
  /** The reason why the proxy refused the configuration of this service, if it did. */
  readonly refusal: string | undefined;
  readonly canary: VersionReading;
  readonly stable: VersionReading;
}

export const emptyTally: Tally = { completed: 0, errors: 0, retries: 0, unanswered: 0, latencies: [] };

/** The requests of one caller to both versions. */
export interface CallerTally {
  readonly id: string;
  readonly canary: Tally;
  readonly stable: Tally;
}

/**
 * A request counts as unanswered after the "normal time", which is ten times the 99th percentile of stable's latencies.
 * That time is at least five seconds, because a machine may be busy, and at most a minute.
 */
const NORMAL_RATIO = 10;
const NORMAL_MIN_MS = 5_000;
const NORMAL_MAX_MS = 60_000;

/** Counts the requests to both versions, over the same callers and the same time. */
export class Window {
  readonly #reference: Tally;
  readonly #callers = new Map<string, CallerCount>();

  /**
   * `reference` holds stable's requests from earlier steps. Its latencies help to determine the normal time of an
   * answer.
   */
  constructor(reference: Tally) {
    this.#reference = reference;
  }

  /**
   * Adds the requests since the previous reading. The first reading of a caller is only its starting point. Returns
   * false if a counter has started again from zero: an unknown number of requests is missing then, and the window must
   * be discarded.
   */
  add(readings: readonly CallerReading[], nowMs: number): boolean {
    for (const reading of readings) {
      if (reading.appliedPercent === undefined) continue;
      const known = this.#callers.get(reading.id);
      if (!known) this.#callers.set(reading.id, new CallerCount(reading, nowMs));
      else if (!known.add(reading, nowMs)) return false;
    }
    return true;
  }

  get callers(): readonly CallerTally[] {
    const answered = [...this.#callers.values()].map(({ stable }) => stable.answered.latencies);
    const slowestMs = quantileOf(answered.reduce(mergeHistograms, this.#reference.latencies), 0.99) ?? 0;
    const normalMs = Math.min(Math.max(NORMAL_MIN_MS, NORMAL_RATIO * slowestMs), NORMAL_MAX_MS);
    return [...this.#callers].map(([id, { canary, stable }]) => ({
      id,
      canary: canary.tally(normalMs),
      stable: stable.tally(normalMs),
    }));
  }

  get canary(): Tally {
    return sumOf(this.callers, "canary");
  }

  get stable(): Tally {
    return sumOf(this.callers, "stable");
  }
}

class CallerCount {
  readonly #first: CallerReading;
  readonly canary: VersionCount;
  readonly stable: VersionCount;

  constructor(first: CallerReading, nowMs: number) {
    this.#first = first;
    this.canary = new VersionCount(first.canary, nowMs);
    this.stable = new VersionCount(first.stable, nowMs);
  }

  add(reading: CallerReading, nowMs: number): boolean {
    const isSame = reading.process === this.#first.process;
    return isSame && this.canary.add(reading.canary, nowMs) && this.stable.add(reading.stable, nowMs);
  }
}

/** The requests of one caller to one version since the window began. */
class VersionCount {
  readonly #first: VersionReading;
  #last: VersionReading;
  #lastMs: number;
  /** The number of started attempts at each reading of the last `NORMAL_MAX_MS`. */
  #starts: readonly { readonly atMs: number; readonly started: number }[];
  answered = emptyTally;

  constructor(reading: VersionReading, nowMs: number) {
    this.#first = reading;
    this.#last = reading;
    this.#lastMs = nowMs;
    this.#starts = [{ atMs: nowMs, started: reading.started }];
  }

  add(reading: VersionReading, nowMs: number): boolean {
    const added = since(reading, this.#last);
    if (!added) return false;
    this.answered = addTallies(this.answered, added);
    this.#last = reading;
    this.#lastMs = nowMs;
    // Keep one entry that is at least `NORMAL_MAX_MS` old, because `tally` needs it to find overdue requests.
    const oldest = this.#starts.findLastIndex(({ atMs }) => nowMs - atMs >= NORMAL_MAX_MS);
    this.#starts = [...this.#starts.slice(Math.max(0, oldest)), { atMs: nowMs, started: reading.started }];
    return true;
  }

  /**
   * Returns the counts, with unanswered requests as errors. These are requests that the callers abandoned, and requests
   * that have been waiting longer than `normalMs`.
   */
  tally(normalMs: number): Tally {
    const abandoned = Math.max(0, abandonedIn(this.#last) - abandonedIn(this.#first));
    const before = this.#starts.findLast(({ atMs }) => this.#lastMs - atMs >= normalMs);
    const overdue = before ? Math.max(0, this.#last.active - (this.#last.started - before.started)) : 0;
    const unanswered = abandoned + overdue;
    const { completed, errors } = this.answered;
    return { ...this.answered, completed: completed + unanswered, errors: errors + unanswered, unanswered };
  }
}

/** Returns the number of attempts that ended without an answer because the caller stopped waiting. */
function abandonedIn({ started, completed, active }: VersionReading): number {
  return Math.max(0, started - completed - active);
}

function since(now: VersionReading, before: VersionReading): Tally | undefined {
  const latencies = subtractHistogram(now.latencies, before.latencies);
  const [completed, errors] = [now.completed - before.completed, now.errors - before.errors];
  const retries = now.retries - before.retries;
  if (!latencies || completed < 0 || errors < 0 || retries < 0) return undefined;
  // The proxy reads its counters one after another, so `errors` may already include a request that `completed` does
  // not.
  return { completed: Math.max(completed, errors), errors, retries, unanswered: 0, latencies };
}

/** Adds up the requests of all callers to one version. */
export function sumOf(callers: readonly CallerTally[], version: "canary" | "stable"): Tally {
  return callers.map((caller) => caller[version]).reduce(addTallies, emptyTally);
}

export function addTallies(left: Tally, right: Tally): Tally {
  return {
    completed: left.completed + right.completed,
    errors: left.errors + right.errors,
    retries: left.retries + right.retries,
    unanswered: left.unanswered + right.unanswered,
    latencies: mergeHistograms(left.latencies, right.latencies),
  };
}
