import type { Job, Node, Spread, TaskGroup } from "#core/model";
import type { Store } from "#core/store";
import { escapesClass } from "./computed-class.ts";
import { resolveTarget } from "./constraint.ts";
import type { NodeCounts } from "./distinct.ts";
import { NodeMemo } from "./node-memo.ts";

/** The boost for a node that lacks the attribute or has a value that should get no allocations. */
const WORST = -1;
const ANY_VALUE = "*";
/** The value id of nodes that lack the attribute. */
const MISSING = 0;
/** Marks a value that has no target while the targets of other values add up to 100 percent. */
const NOT_WANTED = -1;

/** The values of a node for the spread attributes. Nodes with the same values share this object. */
export interface Combination {
  /** Combinations are numbered from 0, in the order in which they are found. */
  readonly number: number;
  /** The id of the value for each spread. */
  readonly values: readonly number[];
}

/**
 * The spreads of a job and its group. They boost the score of a node if too few allocations of the group run on nodes
 * with its attribute value. Values get numeric ids that index arrays, which keeps it fast to compute thousands of
 * boosts after each placement.
 */
export class Spreads {
  /** Whether there is exactly one spread, and it has no targets. */
  readonly isEven: boolean;
  readonly #rules: readonly SpreadRule[];
  readonly #combinations = new Map<string, Combination>();
  readonly #ofNodes: NodeMemo<Combination>;
  #allocations = 0;

  constructor(job: Job, group: TaskGroup, store: Store, counts: NodeCounts) {
    const spreads = [...(job.spreads ?? []), ...(group.spreads ?? [])];
    const weights = spreads.reduce((sum, { weight }) => sum + weight, 0);
    this.isEven = spreads.length === 1 && !spreads[0]?.spreadTarget?.length;
    this.#rules = spreads.map((spread) => new SpreadRule(spread, spread.weight / weights, group.count));
    const scope = spreads.some(({ attribute }) => escapesClass(attribute)) ? "node" : "class";
    this.#ofNodes = new NodeMemo(store, scope, (node) =>
      this.#combinationOf(this.#rules.map((rule) => rule.valueOf(node))),
    );
    if (this.isEmpty) return;
    for (const [slot, count] of counts) if (store.nodes.at(slot)) this.add(slot, count);
  }

  get isEmpty(): boolean {
    return this.#rules.length === 0;
  }

  /** The number of allocations that have been counted. */
  get allocations(): number {
    return this.#allocations;
  }

  /** The number of distinct value combinations among the nodes seen so far. */
  get size(): number {
    return this.#combinations.size;
  }

  combinationAt(slot: number): Combination {
    return this.#ofNodes.at(slot) ?? this.#combinationOf(this.#rules.map(() => MISSING));
  }

  /** Returns the sum of the boosts that the spreads give now. The next placement changes it. */
  boostOf({ values }: Combination): number {
    let sum = 0;
    for (let at = 0; at < values.length; at++) sum += (this.#rules[at] as SpreadRule).boostOf(values[at] as number);
    return sum;
  }

  boostAt(slot: number): number {
    return this.isEmpty ? 0 : this.boostOf(this.combinationAt(slot));
  }

  /**
   * Looks at the first spread only, and counts the allocations on all nodes that have the same attribute value as this
   * combination. The result is infinite if the combination lacks the attribute.
   */
  countOf({ values }: Combination): number {
    return (this.#rules[0] as SpreadRule).countOf(values[0] as number);
  }

  /** Counts new allocations on the node. */
  add(slot: number, count = 1): void {
    if (this.isEmpty) return;
    this.#allocations += count;
    const { values } = this.combinationAt(slot);
    this.#rules.forEach((rule, at) => rule.add(values[at] as number, count));
  }

  #combinationOf(values: readonly number[]): Combination {
    const key = values.join();
    if (!this.#combinations.has(key)) this.#combinations.set(key, { number: this.size, values });
    return this.#combinations.get(key) as Combination;
  }
}

/** One `spread` block, with the number of allocations for each value of its attribute. */
class SpreadRule {
  readonly #attribute: string;
  /** The weight of this spread, divided by the sum of all weights. */
  readonly #share: number;
  /** The number of allocations that each value should get, or undefined if all values should get the same number. */
  readonly #desired: ReadonlyMap<string, number> | undefined;
  readonly #numbers = new Map<string, number>();
  /** The wanted and the present number of allocations for each value, by value id. */
  readonly #wanted = [0];
  readonly #counts = [0];
  /** The lowest and the highest number of allocations that any value in use has. */
  #least = 0;
  #most = 0;
  /** The number of values whose count is `#least`. When it reaches zero, `#least` must be recomputed. */
  #atLeast = 0;
  #lowestBoost = WORST;
  #isStale = true;

  constructor({ attribute, spreadTarget }: Spread, share: number, count: number) {
    this.#attribute = attribute;
    this.#share = share;
    this.#desired = spreadTarget && spreadTarget.length > 0 ? desiredCounts(spreadTarget, count) : undefined;
  }

  valueOf(node: Node): number {
    const value = resolveTarget(node, this.#attribute);
    if (value === undefined) return MISSING;
    const known = this.#numbers.get(value);
    if (known !== undefined) return known;
    this.#numbers.set(value, this.#counts.length);
    this.#wanted.push(this.#desired?.get(value) ?? this.#desired?.get(ANY_VALUE) ?? NOT_WANTED);
    const number = this.#counts.push(0) - 1;
    this.#lowestBoost = Math.min(this.#lowestBoost, this.#targetBoost(number));
    return number;
  }

  add(value: number, count: number): void {
    if (value === MISSING) return;
    const before = this.#counts[value] as number;
    this.#counts[value] = before + count;
    this.#most = Math.max(this.#most, before + count);
    this.#lowestBoost = Math.min(this.#lowestBoost, this.#targetBoost(value));
    if (before === 0 || (before === this.#least && --this.#atLeast === 0)) this.#isStale = true;
  }

  countOf(value: number): number {
    return value === MISSING ? Number.POSITIVE_INFINITY : (this.#counts[value] as number);
  }

  boostOf(value: number): number {
    if (value === MISSING) return WORST;
    if (!this.#desired) return this.#evenBoost(this.#counts[value] as number);
    // A value that should get nothing is never better than one that already has too many allocations.
    return this.#wanted[value] === 0 ? this.#lowestBoost : this.#targetBoost(value);
  }

  #targetBoost(value: number): number {
    const wanted = this.#wanted[value] as number;
    return wanted > 0 ? ((wanted - (this.#counts[value] as number) - 1) / wanted) * this.#share : WORST;
  }

  #evenBoost(count: number): number {
    if (this.#isStale) this.#findLeast();
    const least = this.#least;
    if (least === 0) return 0;
    if (count !== least) return (least - count) / least;
    return least === this.#most ? WORST : (this.#most - least) / least;
  }

  #findLeast(): void {
    this.#isStale = false;
    this.#least = 0;
    for (const count of this.#counts) {
      if (count > 0 && (count < this.#least || this.#least === 0)) {
        this.#least = count;
        this.#atLeast = 0;
      }
      if (count === this.#least) this.#atLeast++;
    }
  }
}

/** Returns the number of allocations for each value. Values without a target get the remaining percentage. */
function desiredCounts(targets: NonNullable<Spread["spreadTarget"]>, count: number): ReadonlyMap<string, number> {
  const desired = new Map(targets.map(({ value, percent }) => [value, (percent / 100) * count]));
  const percent = targets.reduce((sum, target) => sum + target.percent, 0);
  if (percent < 100 && !desired.has(ANY_VALUE)) desired.set(ANY_VALUE, ((100 - percent) / 100) * count);
  return desired;
}

/** Adds the boost to a score that is the mean of `terms` values. A boost of 0 takes no part in the mean. */
export function withBoost(score: number, terms: number, boost: number): number {
  return boost === 0 ? score : (score * terms + boost) / (terms + 1);
}
