/** The counts and durations that trials report for docs/evidence.md. */
export class Figures {
  readonly #counts = new Map<string, number>();
  readonly #durationsMs = new Map<string, number[]>();

  count(name: string, amount = 1): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + amount);
  }

  time(name: string, ...durationsMs: readonly number[]): void {
    this.#durationsMs.set(name, [...(this.#durationsMs.get(name) ?? []), ...durationsMs]);
  }

  add(other: Figures): void {
    for (const [name, amount] of other.#counts) this.count(name, amount);
    for (const [name, durationsMs] of other.#durationsMs) this.time(name, ...durationsMs);
  }

  describe(): string {
    const counts = [...this.#counts].map(([name, amount]) => `${name}: ${whole(amount)}`);
    const durations = [...this.#durationsMs].map(([name, durationsMs]) => `${name}: ${distribution(durationsMs)}`);
    return [...counts, ...durations].join("; ");
  }
}

function distribution(durationsMs: readonly number[]): string {
  const sorted = durationsMs.toSorted((left, right) => left - right);
  const at = (share: number): string => whole(sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0);
  return `${at(0)} to ${at(1)} ms, median ${at(0.5)}, p95 ${at(0.95)}`;
}

function whole(number: number): string {
  return Math.round(number).toLocaleString("en-US");
}
