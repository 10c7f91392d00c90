import type { Fleet } from "./strategies.ts";

/** If the allocations of a group never stop changing, its measurements are trusted after this much additional time. */
const SETTLING_MAX_MS = 300_000;

/** Remembers how many allocations of a group have run during the time by which its measurements may lag. */
export class FleetHistory {
  readonly #lagMs: number;
  /** One entry for each change in the number of running allocations, the oldest first. */
  readonly #samples: { readonly atMs: number; readonly running: number }[] = [];
  #count: number | undefined;
  #settlingSinceMs: number | undefined;

  constructor(lagMs: number) {
    this.#lagMs = lagMs;
  }

  observe(
    nowMs: number,
    { count, running, starting }: Readonly<Record<"count" | "running" | "starting", number>>,
  ): Fleet {
    const samples = this.#samples;
    const horizonMs = nowMs - this.#lagMs;
    if (count !== this.#count) this.#settlingSinceMs = nowMs;
    this.#count = count;
    if (samples.at(-1)?.running !== running) samples.push({ atMs: nowMs, running });
    while ((samples[1]?.atMs ?? Infinity) <= horizonMs) samples.shift();
    let [fewest, most] = [running, running];
    for (const sample of samples) [fewest, most] = [Math.min(fewest, sample.running), Math.max(most, sample.running)];
    const sinceMs = this.#settlingSinceMs ?? -Infinity;
    if ((sinceMs <= horizonMs && fewest === most && starting === 0) || sinceMs <= horizonMs - SETTLING_MAX_MS)
      this.#settlingSinceMs = undefined;
    // A group without allocations starts at the first sign of load, because somebody is waiting for it.
    const isIdle = count === 0 && most === 0;
    return { count, fewest, most, isSettling: this.#settlingSinceMs !== undefined && !isIdle };
  }
}
