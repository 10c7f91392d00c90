import type { ScalingCheck, Query, TargetValue, Threshold } from "./plan.ts";

/**
 * A group shrinks only to a count at which its metric stays this share below the level that would make it grow again.
 * Measurements may therefore be wrong by 5 % in either direction without making the count go back and forth.
 */
const HEADROOM = 0.1;

/** The result of a check's query. */
export type Measurement =
  | {
      /** The values, the oldest first. Only a query for a range has more than one. */
      readonly values: readonly number[];
      /** The number of running allocations that could not be measured. */
      readonly missing: number;
    }
  | { readonly error: string };

/** The state of the scaled group during the time that its measurements describe. */
export interface Fleet {
  readonly count: number;
  /** The lowest and the highest number of running allocations. */
  readonly fewest: number;
  readonly most: number;
  /** Whether the measurements may still describe the allocations from before the last change. */
  readonly isSettling: boolean;
}

/** Rounds up, but not because of an error in the last binary digits. */
function roundUp(value: number): number {
  return Math.max(0, Math.ceil(value - 1e-9));
}

export function isWithin({ lower, upper }: Threshold, value: number): boolean {
  return value >= lower && value < upper;
}

/**
 * Returns the count that a check asks for, or undefined if it sees no reason for a change. `hits` is the number of
 * values that were within the bounds of a threshold.
 */
export function wishOf(
  check: ScalingCheck,
  value: number,
  hits: number,
  fleet: Fleet,
  all: readonly ScalingCheck[],
): number | undefined {
  const { strategy, query } = check;
  if (strategy.kind === "fixed-value") return strategy.value;
  if (strategy.kind === "pass-through") return roundUp(value);
  if (strategy.kind === "threshold") {
    if (!isWithin(strategy, value) || hits < strategy.trigger) return undefined;
    return strategy.action === "value" ? strategy.amount : stepWish(check, strategy, value, fleet, all);
  }
  // A queue is counted exactly and for the whole group, so its target is the number of items for each allocation.
  const wish = query.kind === "queue" ? roundUp(value / strategy.target) : targetWish(strategy, value, fleet);
  if (wish === undefined) return undefined;
  return Math.min(fleet.count + strategy.maxUp, Math.max(fleet.count - strategy.maxDown, wish));
}

/** Extrapolates from the allocations that ran, because those that wait for a node carry none of the load. */
function targetWish({ target, threshold }: TargetValue, value: number, fleet: Fleet): number | undefined {
  const { count, fewest, most, isSettling } = fleet;
  const factor = value / target;
  if (isSettling) return count;
  if (count === 0 || factor > 1 + threshold) return Math.max(count, roundUp(factor * Math.max(1, fewest)));
  const lower = roundUp((factor * Math.max(1, most)) / (1 - Math.max(HEADROOM, threshold)));
  return lower < count && factor < 1 ? lower : undefined;
}

function stepWish(
  check: ScalingCheck,
  strategy: Threshold,
  value: number,
  fleet: Fleet,
  all: readonly ScalingCheck[],
): number {
  const { count, fewest, most, isSettling } = fleet;
  const { action, amount } = strategy;
  if (isSettling || amount === 0) return count;
  const stepFrom = (base: number): number => {
    const size = action === "delta" ? Math.abs(amount) : Math.max(1, roundUp((base * Math.abs(amount)) / 100));
    return Math.max(0, base + Math.sign(amount) * size);
  };
  if (amount > 0) return Math.max(count, stepFrom(Math.min(count, fewest)));
  const lower = stepFrom(count);
  const expected = check.query.kind === "queue" ? value : (value * most) / Math.max(1, lower) / (1 - HEADROOM);
  return all.some((other) => growsAt(other, check.query, value, expected)) ? count : lower;
}

/** Whether a check adds allocations when the value of `query` rises from `value` to `expected`. */
function growsAt({ strategy, query: own }: ScalingCheck, query: Query, value: number, expected: number): boolean {
  if (strategy.kind !== "threshold" || strategy.action === "value" || strategy.amount <= 0) return false;
  return value < strategy.lower && expected >= strategy.lower && subjectOf(own) === subjectOf(query);
}

function subjectOf(query: Query): string {
  return query.kind === "prometheus" ? `${query.source} ${query.text}` : JSON.stringify(query);
}
