/** Nodes report how much their counters have grown, so the leader can add reports up even if an Envoy restarts. */
import {
  type Bin,
  emptyTally,
  type Histogram,
  subtractHistogram,
  type Tally,
  type VersionReading,
  Window,
} from "#core/canary";
import type { CallerReport, RequestCounts } from "#core/model";

const COUNT_MAX = 1e9;
const LATENCY_MAX_MS = 1_000_000;

/** Turns the readings of one Envoy into the counts for its reports. */
export class RequestMeter {
  #window = new Window(emptyTally);
  #reported = { canary: emptyTally, baseline: emptyTally };

  add(canary: VersionReading, baseline: VersionReading, nowMs: number): void {
    const reading = { id: "", process: "", appliedPercent: 0, refusal: undefined, canary, stable: baseline };
    if (this.#window.add([reading], nowMs)) return;
    // Somebody has reset the counters, so this reading is a new starting point.
    this.#window = new Window(emptyTally);
    this.#window.add([reading], nowMs);
    this.#reported = { canary: emptyTally, baseline: emptyTally };
  }

  /** Returns the requests since the previous call. */
  take(): Pick<CallerReport, "canary" | "baseline"> {
    const [counted] = this.#window.callers;
    const before = this.#reported;
    const canary = answered(counted?.canary ?? emptyTally, before.canary);
    const baseline = answered(counted?.stable ?? emptyTally, before.baseline);
    this.#reported = { canary, baseline };
    return { canary: countsBetween(before.canary, canary), baseline: countsBetween(before.baseline, baseline) };
  }
}

/**
 * Removes the unanswered requests from `completed` and `errors`. A late answer lowers their number, but it is kept at
 * its highest value, because what has been reported cannot be taken back.
 */
function answered({ completed, errors, unanswered, ...rest }: Tally, before: Tally): Tally {
  const counts = { completed: completed - unanswered, errors: errors - unanswered };
  return { ...rest, ...counts, unanswered: Math.max(unanswered, before.unanswered) };
}

function countsBetween(before: Tally, now: Tally): RequestCounts {
  const latencies = coarse(subtractHistogram(now.latencies, before.latencies) ?? []);
  return {
    completed: whole(now.completed - before.completed),
    errors: whole(now.errors - before.errors),
    unanswered: whole(now.unanswered - before.unanswered),
    latenciesMs: latencies.map(([lowerMs]) => lowerMs),
    answers: latencies.map(([, , count]) => count),
  };
}

/** Converts the counts of a report into a tally. The numbers are not trusted, so they are clamped to a valid range. */
export function tallyOfCounts({ completed, errors, unanswered, latenciesMs, answers }: RequestCounts): Tally {
  return {
    completed: whole(completed),
    errors: Math.min(whole(errors), whole(completed)),
    unanswered: whole(unanswered),
    retries: 0,
    latencies: coarse((latenciesMs ?? []).map((lowerMs, at): Bin => [lowerMs, 1, answers?.[at] ?? 0])),
  };
}

/** Rounds latencies down to two significant digits, as Envoy does. That limits a histogram to a few hundred bins. */
function coarse(histogram: Histogram): Histogram {
  const bins = new Map<number, Bin>();
  for (const [lower, , count] of histogram) {
    const latencyMs = Math.min(whole(lower), LATENCY_MAX_MS);
    const widthMs = 10 ** Math.max(0, String(latencyMs).length - 2);
    const lowerMs = latencyMs - (latencyMs % widthMs);
    bins.set(lowerMs, [lowerMs, widthMs, whole(count) + (bins.get(lowerMs)?.[2] ?? 0)]);
  }
  return [...bins.values()].filter(([, , count]) => count > 0).toSorted(([left], [right]) => left - right);
}

function whole(number: number): number {
  return number >= 1 ? Math.floor(Math.min(number, COUNT_MAX)) : 0;
}
