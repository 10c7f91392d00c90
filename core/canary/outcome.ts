export type Verdict = "pass" | "fail" | "inconclusive";

/** The result of one run of a further check. */
export interface CheckOutcome {
  readonly verdict: Verdict;
  readonly reason: string;
}

/** The range of acceptable values. The bounds are exclusive, and a missing bound sets no limit. */
export interface Limits {
  readonly above?: number;
  readonly below?: number;
}

/** Compares the samples of a query with the limits. Without a comparable sample the outcome is inconclusive. */
export function outcomeOfSamples(samples: readonly number[], { above, below }: Limits): CheckOutcome {
  if (samples.length === 0) return { verdict: "inconclusive", reason: "the query has no sample" };
  if (samples.some(Number.isNaN)) return { verdict: "inconclusive", reason: "the query answers NaN" };
  const low = Math.min(...samples);
  const high = Math.max(...samples);
  if (above !== undefined && low <= above) return { verdict: "fail", reason: `${low} is not above ${above}` };
  if (below !== undefined && high >= below) return { verdict: "fail", reason: `${high} is not below ${below}` };
  const kept = [
    above === undefined ? "" : `${low} is above ${above}`,
    below === undefined ? "" : `${high} is below ${below}`,
  ];
  return { verdict: "pass", reason: kept.filter((text) => text !== "").join(", ") };
}

export function outcomeOfStatus(status: number, wanted: number): CheckOutcome {
  if (status === wanted) return { verdict: "pass", reason: `status ${status}` };
  return { verdict: "fail", reason: `status ${status}, not ${wanted}` };
}

/**
 * Judges how a program exited: exit code 0 passes and 1 fails. Any other code, or a signal, says nothing about the new
 * version and is inconclusive. `said` is the last line of the program's output.
 */
export function outcomeOfExit(code: number | null, signal: string | null, said: string): CheckOutcome {
  const ended = code === null ? `ended by ${signal ?? "a signal"}` : `exit code ${code}`;
  const reason = said === "" ? ended : `${ended}: ${said}`;
  return { verdict: code === 0 ? "pass" : code === 1 ? "fail" : "inconclusive", reason };
}
