import { limits } from "./limits.ts";
import type { Source, Span } from "./source.ts";
import type { Value } from "./value.ts";

/** Reports that evaluating a file costs more than its budget allows. */
export class BudgetFault extends Error {
  override readonly name = "BudgetFault";
}

/** Limits the cost of evaluating one file. Everything that is evaluated for the file shares one budget. */
export class Budget {
  #steps: number;
  #stringUnits: number = limits.stringUnits;

  /** Creates the budget for a file of `textLength` characters. Each character allows one more step. */
  constructor(textLength: number = 0, baseSteps: number = limits.steps) {
    this.#steps = baseSteps + textLength;
  }

  #source: Source | undefined;
  #span: Span | undefined;

  /** Counts one step for an expression, and remembers its location in case the budget runs out. */
  enter(source: Source, span: Span): void {
    this.#source = source;
    this.#span = span;
    this.step();
  }

  /** The location of the expression that was evaluated last. */
  get place(): { readonly source: Source; readonly span: Span } | undefined {
    return this.#source && this.#span && { source: this.#source, span: this.#span };
  }

  step(count = 1): void {
    this.#steps -= count;
    if (this.#steps < 0) throw new BudgetFault("Evaluating this file takes more steps than allowed.");
  }

  /** Counts the length of a string against the budget. Call this before you create the string. */
  text(length: number): void {
    this.#stringUnits -= length;
    if (this.#stringUnits < 0) throw new BudgetFault("Evaluating this file creates more text than allowed.");
  }

  readonly #weights = new WeakMap<Value, number>();

  /**
   * Returns the number of values inside a value, counting the value itself. Long strings count more than once.
   *
   * Values share their parts, so a short file can describe a huge value, such as `[l, l]` where `l` is `[m, m]`, and so
   * on. A value that is too large to be walked through is refused.
   */
  weigh(value: Value): number {
    if (value.kind === "string") return 1 + (value.value.length >> 7);
    // A number with a large exponent has many digits, which are slow to format.
    if (value.kind === "number" && typeof value.value !== "number") return 4 + (Math.abs(value.value.exponent) >> 3);
    const parts = "items" in value ? value.items : "entries" in value ? value.entries.values() : undefined;
    if (parts === undefined) return 1;
    const known = this.#weights.get(value);
    if (known !== undefined) return known;
    let weight = 1;
    for (const part of parts) weight += this.weigh(part);
    if (weight > limits.valueWeight) throw new BudgetFault("Evaluating this file creates a larger value than allowed.");
    this.#weights.set(value, weight);
    return weight;
  }

  /** Counts the steps for walking through a value. Call this before you do so. */
  walk(value: Value): void {
    this.step(this.weigh(value));
  }
}
