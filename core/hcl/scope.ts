import type { Expression } from "./ast.ts";
import type { Budget } from "./budget.ts";
import type { Source, Span } from "./source.ts";
import type { Type } from "./type.ts";
import type { Value } from "./value.ts";

/** Holds the names that an expression can use. A `for` expression adds names, which hide outer ones. */
export class Scope {
  readonly #names: ReadonlyMap<string, Value>;
  readonly #outer: Scope | undefined;

  constructor(names: ReadonlyMap<string, Value>, outer?: Scope) {
    this.#names = names;
    this.#outer = outer;
  }

  find(name: string): Value | undefined {
    return this.#names.get(name) ?? this.#outer?.find(name);
  }

  /** Returns all names, so that errors can suggest one. */
  names(): string[] {
    return [...this.#names.keys(), ...(this.#outer?.names() ?? [])];
  }

  with(names: ReadonlyMap<string, Value>): Scope {
    return new Scope(names, this);
  }
}

export const emptyScope: Scope = new Scope(new Map());

/** Reports why a function refuses its arguments. `argument` is the position of the wrong one, counted from 0. */
export class FunctionFault extends Error {
  override readonly name = "FunctionFault";
  readonly argument: number | undefined;

  constructor(message: string, argument?: number) {
    super(message);
    this.argument = argument;
  }
}

export interface Parameter {
  readonly name: string;
  readonly type: Type;
  /** Passes null to the function. By default, null is refused. */
  readonly nullable?: boolean;
}

export interface PlainFunction {
  readonly parameters: readonly Parameter[];
  /** If set, the function accepts any number of further arguments of this kind. */
  readonly rest?: Parameter;
  /** Computes the result from arguments that already have the right types. It may throw a `FunctionFault`. */
  readonly call: (values: readonly Value[], budget: Budget) => Value;
}

/** A function that decides which of its arguments to evaluate. `try` is an example. */
export interface LazyFunction {
  readonly evaluate: (evaluator: Evaluation, call: LazyCall, scope: Scope) => Value;
}

/** The part of the evaluator that its helpers and lazy functions use. */
export interface Evaluation {
  readonly source: Source;
  readonly functions: FunctionTable;
  readonly budget: Budget;
  readonly keepsUnknownReferences: boolean;
  evaluate(expression: Expression, scope: Scope): Value;
  evaluateAs(expression: Expression, scope: Scope, type: Type, what: string): Value;
  /** Evaluates an expression without reporting errors. The result is undefined if there were any. */
  attempt(expression: Expression, scope: Scope): Value | undefined;
  /** Reports an error and returns the unknown value. */
  fault(span: Span, summary: string, detail: string, names?: { unknown: string; expected: string[] }): Value;
}

export interface LazyCall {
  readonly arguments: readonly Expression[];
  readonly start: number;
  readonly end: number;
}

export type HclFunction = PlainFunction | LazyFunction;
export type FunctionTable = ReadonlyMap<string, HclFunction>;
