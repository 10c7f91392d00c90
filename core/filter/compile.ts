import { err, nearest, ok, type Result } from "#core/base";
import type { FieldType, Struct } from "#core/schema";
import { compileRegex } from "#core/values";
import { encodeValue, formatTime, wireName } from "#core/wire";
import { type Expression, FilterFault, Parser, type Selector } from "./syntax.ts";

const LENGTH_MAX = 8192;
/**
 * The maximum number of steps for testing one row. The test blocks the event loop, and an expression may have hundreds
 * of patterns.
 */
const ROW_STEPS_MAX = 200_000;
/** The maximum number of steps for rows that are all tested without a pause. */
const SELECTION_STEPS_MAX = 2_000_000;
/** The maximum total size of the compiled patterns of an expression. Compiling more would take too long. */
const PATTERNS_SIZE_MAX = 50_000;
/** These constants convert other work into steps: characters compared, characters encoded as JSON, items visited. */
const COMPARED_PER_STEP = 400;
const ENCODED_PER_STEP = 10;
const ITEMS_PER_STEP = 10;
const SLOW_HINT = "use shorter or fewer patterns, or compare with `==`";

/** A compiled expression. */
export interface Filter<T> {
  /** The fields of the noun that the expression reads. */
  readonly fields: ReadonlySet<string>;
  /** The total size of the patterns in the expression. */
  readonly patternsSize: number;
  /** Says whether the expression is true for a row. Fails if a pattern would take too long. */
  test(row: Partial<T>): Result<boolean>;
  /**
   * Returns the rows that pass, for callers that cannot pause between rows. Fails if that would take too long in total.
   * `slowRow` says what happens if a single row would take too long.
   */
  select(rows: Iterable<T>, slowRow?: "fail" | "skip"): Result<T[]>;
}

type Test = (row: unknown) => boolean;
type Read = (row: unknown) => unknown;

/** A selected value: its type, and how to read it from a row. Missing values are null or undefined. */
interface Selected {
  readonly type: FieldType;
  readonly read: Read;
}

/** Limits the work of a filter. A step is one instruction of a pattern applied to one character of a string. */
class Work {
  /** The steps that the current row has really taken. For patterns, they are usually far fewer than those reserved. */
  stepsOfRow = 0;
  #stepsLeft = 0;
  #patternsSize = 0;

  get patternsSize(): number {
    return this.#patternsSize;
  }

  /** Throws if the expression has too many large patterns. */
  addPattern(size: number): void {
    this.#patternsSize += size;
    if (this.#patternsSize > PATTERNS_SIZE_MAX) throw new FilterFault("the patterns are too large together");
  }

  begin(): void {
    this.#stepsLeft = ROW_STEPS_MAX;
    this.stepsOfRow = 0;
  }

  spend(steps: number, name: string): void {
    this.reserve(steps, name);
    this.stepsOfRow += steps;
  }

  /** Throws if testing the row may take too many steps. */
  reserve(steps: number, name: string): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0) throw new FieldFault(`the filter takes too long for a value of ${name}`, SLOW_HINT);
  }
}

/** The state that all parts of an expression share during compilation. */
interface Context {
  readonly noun: Struct;
  /** Collects the fields that the expression reads. */
  readonly fields: Set<string>;
  readonly work: Work;
}

/** Reports a field that does not exist, does not suit its operator, or takes too long to test. */
class FieldFault extends Error {
  readonly hint: string | undefined;

  constructor(message: string, hint?: string) {
    super(message);
    this.hint = hint;
  }
}

/** The prefixes that Nomad's list endpoints put before filter errors. */
const LIST_TITLES = {
  syntax: "failed to create result paginator: failed to read filter expression: ",
  field: "failed to read result page: ",
};

/**
 * Compiles a filter expression for rows of the type `noun`. Error messages are those of Nomad's API. They begin with
 * one of the prefixes in `titles`, whose defaults suit list endpoints.
 */
export function compileFilter<T>(noun: Struct<T>, text: string, titles = LIST_TITLES): Result<Filter<T>> {
  if (text.length > LENGTH_MAX) return refused(`${titles.syntax}it has more than ${LENGTH_MAX} characters`);
  const context = { noun, fields: new Set<string>(), work: new Work() };
  try {
    const test = compile(context, new Parser(text).parse());
    const begin: Test = (row) => {
      context.work.begin();
      return test(row);
    };
    return ok({
      fields: context.fields,
      patternsSize: context.work.patternsSize,
      test: (row) => tested(begin, row, titles.field),
      select: (rows, slowRow) =>
        passingRows(slowRow === "skip" ? falseIfSlow(begin) : begin, rows, context.work, titles.field),
    });
  } catch (error) {
    if (error instanceof FilterFault) return refused(titles.syntax + error.message);
    if (error instanceof FieldFault) return refused(titles.field + error.message, error.hint);
    throw error;
  }
}

function refused(message: string, hint?: string): Result<never> {
  return err("bad_request", message, { field: "filter", ...(hint !== undefined && { hint }) });
}

function tested(test: Test, row: unknown, title: string): Result<boolean> {
  try {
    return ok(test(row));
  } catch (error) {
    if (error instanceof FieldFault) return refused(title + error.message, error.hint);
    throw error;
  }
}

function falseIfSlow(test: Test): Test {
  return (row) => {
    const passes = tested(test, row, "");
    return passes.ok && passes.value;
  };
}

function passingRows<T>(test: Test, rows: Iterable<T>, work: Work, title: string): Result<T[]> {
  const passing: T[] = [];
  let steps = 0;
  for (const row of rows) {
    const passes = tested(test, row, title);
    if (!passes.ok) return passes;
    steps += work.stepsOfRow;
    if (steps > SELECTION_STEPS_MAX) return refused(`${title}the filter takes too long for so many rows`, SLOW_HINT);
    if (passes.value) passing.push(row);
  }
  return ok(passing);
}

function compile(context: Context, expression: Expression): Test {
  switch (expression.kind) {
    case "and": {
      const tests = expression.parts.map((part) => compile(context, part));
      return (row) => tests.every((test) => test(row));
    }
    case "or": {
      const tests = expression.parts.map((part) => compile(context, part));
      return (row) => tests.some((test) => test(row));
    }
    case "not": {
      const test = compile(context, expression.part);
      return (row) => !test(row);
    }
    case "test":
      return compileTest(context, expression);
  }
}

function compileTest(context: Context, { selector, ...wanted }: Expression & { readonly kind: "test" }): Test {
  const { type, read } = select(context, selector);
  const test = testFor(type, wanted, { name: selector.join("."), work: context.work });
  const isMissingTrue = wanted.operator === "empty";
  return (row) => {
    const found = read(row);
    return found === null || found === undefined ? isMissingTrue : test(found);
  };
}

/** The name of the tested field, for messages, and the work counter of the current row. */
interface Tested {
  readonly name: string;
  readonly work: Work;
}

function testFor(
  type: FieldType,
  { operator, value }: Pick<Expression & { kind: "test" }, "operator" | "value">,
  tested: Tested,
): Test {
  switch (operator) {
    case "equal":
      return equalTo(type, value, tested);
    case "contains":
      return containing(type, value, tested);
    case "matches":
      return matching(type, value, tested);
    case "empty":
      return (found) => isEmpty(found, tested);
  }
}

function isEmpty(found: unknown, { name, work }: Tested): boolean {
  if (typeof found === "string" || Array.isArray(found)) return found.length === 0;
  if (typeof found !== "object" || found === null) return false;
  const { length } = Object.keys(found);
  work.spend(length / ITEMS_PER_STEP, name);
  return length === 0;
}

function equalTo(type: FieldType, value: string, tested: Tested): Test {
  const { name, work } = tested;
  switch (type.kind) {
    case "text":
      return (found) => found === value;
    case "bool": {
      if (value !== "true" && value !== "false") throw unfit(name, "true or false", value);
      return (found) => found === (value === "true");
    }
    case "int":
    case "float":
    case "duration": {
      const number = Number(value);
      if (value.trim() === "" || Number.isNaN(number)) throw unfit(name, "a number", value);
      return (found) => found === number;
    }
    case "instant": {
      if (!/^\d{1,19}$/.test(value)) throw unfit(name, "a time in nanoseconds since 1970", value);
      const ms = Number(BigInt(value) / 1_000_000n);
      return (found) => found === ms;
    }
    case "time":
      return (found) => formatTime(found as number) === value;
    case "any":
      return (found) => {
        if (typeof found === "string") return found === value;
        const json = encodeValue(found);
        work.spend(json.length / ENCODED_PER_STEP, name);
        return json === value;
      };
    default:
      throw new FieldFault(
        `${name} cannot be compared with ==`,
        "use `contains`, `in`, `is empty` or one of its fields",
      );
  }
}

function unfit(name: string, expected: string, value: string): FieldFault {
  return new FieldFault(`${name} is compared with ${JSON.stringify(value)}, which is not ${expected}`);
}

function containing(type: FieldType, value: string, { name, work }: Tested): Test {
  if (type.kind === "text")
    return (found) => {
      const text = found as string;
      work.spend((text.length * value.length) / COMPARED_PER_STEP, name);
      return text.includes(value);
    };
  if (type.kind === "map") return (found) => Object.hasOwn(found as object, value);
  if (type.kind === "list") {
    const isEqual = equalTo(type.of, value, { name: `an item of ${name}`, work });
    return (found) => {
      const items = found as readonly unknown[];
      work.spend(items.length / ITEMS_PER_STEP, name);
      return items.some((item) => item !== null && isEqual(item));
    };
  }
  throw new FieldFault(`${name} is neither a string, a list nor a map, so it contains nothing`);
}

function matching(type: FieldType, pattern: string, { name, work }: Tested): Test {
  if (type.kind !== "text") throw new FieldFault(`${name} is not a string, so it matches no pattern`);
  const regex = compileRegex(pattern);
  if (!regex.ok) throw new FilterFault(regex.failure.message);
  const { value } = regex;
  work.addPattern(value.size);
  return (found) => {
    const text = found as string;
    work.reserve(value.size * (text.length + 1), name);
    return value.test(text, (steps) => (work.stepsOfRow += steps));
  };
}

function select({ noun, fields }: Context, selector: Selector): Selected {
  let selected: Selected = { type: { kind: "ref", struct: () => noun }, read: (row) => row };
  for (const [at, part] of selector.entries()) {
    const next = member(selected.type, part);
    if (!next) throw unknownPart(selector, at, selected.type);
    if (at === 0) fields.add(next.key);
    const { read } = selected;
    selected = { type: next.type, read: (row) => memberOf(read(row), next.key) };
  }
  return selected;
}

/** Returns a member of a value. Members that every object inherits, such as `constructor`, do not count. */
function memberOf(value: unknown, key: string): unknown {
  return typeof value === "object" && value !== null && Object.hasOwn(value, key)
    ? (value as Readonly<Record<string, unknown>>)[key]
    : undefined;
}

/**
 * Resolves one part of a selector. Secret fields cannot be selected, because a caller could guess their values by
 * trying filters.
 */
function member(type: FieldType, part: string): { readonly key: string; readonly type: FieldType } | undefined {
  if (type.kind === "map") return { key: part, type: type.of };
  if (type.kind === "any") return { key: part, type };
  if (type.kind === "list") return /^\d+$/.test(part) ? { key: part, type: type.of } : undefined;
  if (type.kind !== "ref") return undefined;
  const struct = type.struct();
  const found = struct.entries.find(([name, field]) => !field.secret && wireName(struct, name, field) === part);
  return found && { key: found[0], type: found[1].type };
}

function unknownPart(selector: Selector, at: number, type: FieldType): FieldFault {
  const part = selector[at] as string;
  const path = `/${selector.join("/")} at part ${at}`;
  if (type.kind !== "ref") return new FieldFault(`error finding value in datum: ${path}: there is nothing below it`);
  const struct = type.struct();
  const names = struct.entries
    .filter(([, field]) => !field.secret)
    .map(([name, field]) => wireName(struct, name, field));
  const meant = nearest(part, names);
  return new FieldFault(
    `error finding value in datum: ${path}: couldn't find key: struct field with name ${JSON.stringify(part)}`,
    meant === undefined ? undefined : `did you mean ${meant}?`,
  );
}
