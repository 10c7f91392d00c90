import type { Labels } from "./table.ts";

/** With this many buckets for each doubling of a value, a quantile is off by at most 2.2 %. */
const BUCKETS_PER_DOUBLING = 16;
/** The maximum number of single values that a series keeps for statsd between two flushes. */
const UNSENT_VALUES_MAX = 32;

export const quantiles = [0.5, 0.9, 0.99] as const;

/** The values that a series has received in one interval. */
export class Tally {
  readonly interval: number;
  readonly buckets = new Map<number, number>();
  count = 0;
  sum = 0;
  squares = 0;
  min = Infinity;
  max = -Infinity;

  constructor(interval: number) {
    this.interval = interval;
  }

  add(value: number, isRanked: boolean): void {
    this.count++;
    this.sum += value;
    this.squares += value * value;
    if (value < this.min) this.min = value;
    if (value > this.max) this.max = value;
    if (!isRanked) return;
    const bucket = Math.round(Math.log2(Math.max(0, value)) * BUCKETS_PER_DOUBLING);
    this.buckets.set(bucket, (this.buckets.get(bucket) ?? 0) + 1);
  }
}

interface Unsent {
  count: number;
  sum: number;
  readonly values: number[];
}

/** The values of a counter or a summary with one set of labels. */
export class Series {
  readonly labels: Labels;
  readonly startMs: number;
  count = 0;
  sum = 0;
  readonly #isRanked: boolean;
  #tallies: Tally[] = [];
  #unsent: Unsent = { count: 0, sum: 0, values: [] };

  constructor(labels: Labels, startMs: number, isRanked: boolean) {
    this.labels = labels;
    this.startMs = startMs;
    this.#isRanked = isRanked;
  }

  get lastInterval(): number {
    return this.#tallies.at(-1)?.interval ?? 0;
  }

  add(value: number, interval: number, oldestKept: number): void {
    this.count++;
    this.sum += value;
    let tally = this.#tallies.at(-1);
    if (tally?.interval !== interval) {
      tally = new Tally(interval);
      this.#tallies = [...this.#since(oldestKept), tally];
    }
    tally.add(value, this.#isRanked);
    const unsent = this.#unsent;
    unsent.sum += value;
    if (unsent.count++ < UNSENT_VALUES_MAX && this.#isRanked) unsent.values.push(value);
  }

  tallyOf(interval: number): Tally | undefined {
    return this.#tallies.find((tally) => tally.interval === interval);
  }

  /** Returns a value for each of `quantiles`, or undefined if nothing has been recorded since `oldestKept`. */
  quantilesSince(oldestKept: number): number[] | undefined {
    const tallies = this.#since(oldestKept);
    if (tallies.length === 0) return undefined;
    const buckets = tallies.flatMap((tally) => [...tally.buckets]).sort(([left], [right]) => (left < right ? -1 : 1));
    const count = tallies.reduce((sum, tally) => sum + tally.count, 0);
    const [min, max] = [Math.min(...tallies.map(({ min }) => min)), Math.max(...tallies.map(({ max }) => max))];
    return quantiles.map((quantile) => {
      let seen = 0;
      const bucket = buckets.find(([, size]) => (seen += size) >= quantile * count)?.[0] ?? 0;
      return Math.min(max, Math.max(min, 2 ** (bucket / BUCKETS_PER_DOUBLING)));
    });
  }

  /** Returns what has been recorded since the previous call. */
  takeUnsent(): Unsent {
    const unsent = this.#unsent;
    this.#unsent = { count: 0, sum: 0, values: [] };
    return unsent;
  }

  #since(interval: number): Tally[] {
    return this.#tallies.filter((tally) => tally.interval >= interval);
  }
}
