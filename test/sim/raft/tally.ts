import { countingSeed, type SeedResult } from "./run.ts";

/** Whether enough has happened in a seed's world for it to count as a valid test. */
export function isCounting(result: SeedResult): boolean {
  return (
    result.events >= countingSeed.events &&
    result.acknowledged >= countingSeed.acknowledged &&
    result.leaderChanges > countingSeed.leaderChanges &&
    result.missingFaults.length === 0
  );
}

const COUNTING_SHARE = 0.9;

/** The sums over all seeds of a run. */
export class RunTally {
  seeds = 0;
  counting = 0;
  events = 0;
  acknowledged = 0;
  leaderChanges = 0;
  readonly faults = new Map<string, number>();
  /** The number of client histories that were found linearizable, and the number of those whose check was given up. */
  explained = 0;
  undecided = 0;
  readonly sites = new Map<string, number>();
  readonly failures: SeedResult[] = [];

  add(result: SeedResult): void {
    this.seeds++;
    if (isCounting(result)) this.counting++;
    this.events += result.events;
    this.acknowledged += result.acknowledged;
    this.leaderChanges += result.leaderChanges;
    if (result.history === "explained") this.explained++;
    if (result.history === "undecided") this.undecided++;
    addTo(this.faults, result.faultsFired);
    addTo(this.sites, result.sitesFired);
    if (result.failure !== undefined) this.failures.push(result);
  }

  /** Whether enough seeds count for the run to prove anything. */
  get isCovering(): boolean {
    return this.counting > 0 && this.counting >= COUNTING_SHARE * this.seeds;
  }

  /** A short line that shows the progress. */
  progress(cpuSeconds: number): string {
    const rate = (this.seeds / cpuSeconds).toFixed(0);
    const kinds = `${this.faults.size} kinds of faults, ${this.sites.size} rare paths taken`;
    return `${this.seeds} seeds (${this.counting} counting), ${rate} per CPU second; ${kinds}; ${this.failures.length} violations`;
  }

  /** A line with all results. */
  line(cpuSeconds: number): string {
    return [
      `${this.seeds} seeds (${this.counting} counting), ${(this.counting / cpuSeconds).toFixed(0)} counting per CPU second`,
      `${this.events} events, ${this.acknowledged} acknowledged, ${this.leaderChanges} leaders`,
      `faults: ${wordsOf(this.faults)}`,
      `rare paths: ${wordsOf(this.sites)}`,
      `${this.explained} histories explained, ${this.undecided} undecided`,
      `${this.failures.length} violations`,
    ].join("; ");
  }
}

function addTo(sums: Map<string, number>, counts: ReadonlyMap<string, number>): void {
  for (const [name, count] of counts) sums.set(name, (sums.get(name) ?? 0) + count);
}

function wordsOf(counts: ReadonlyMap<string, number>): string {
  return [...counts]
    .map(([name, count]) => `${name} ${count}`)
    .sort()
    .join(", ");
}
