import { ExactNumber } from "#core/base";
import {
  Budget,
  convert,
  Diagnostics,
  dynamicType,
  emptyScope,
  Evaluator,
  hasErrors,
  numberType,
  objectValue,
  parseExpressionText,
  parseType,
  type Plain,
  plainValue,
  stringValue,
  type Type,
  unknownValue,
  type Value,
} from "#core/hcl";

/** These steps suffice for a list of fractions, but not for nested loops, of which a schema could hold hundreds. */
const LITERAL_STEPS = 256;
const LITERAL_STEPS_PER_CHARACTER = 20;

export type ConfigBody = Readonly<Record<string, unknown>>;

function isBody(value: unknown): value is ConfigBody {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof ExactNumber);
}

/** Returns a value as a list of block bodies. A block arrives as an object or as a list of objects. */
export function bodiesIn(value: unknown): readonly ConfigBody[] | undefined {
  const bodies: unknown[] = Array.isArray(value) ? value : [value];
  return bodies.every(isBody) ? bodies : undefined;
}

function mergedBodies(bodies: readonly ConfigBody[]): ConfigBody {
  return Object.fromEntries(bodies.flatMap((body) => Object.entries(body)));
}

/**
 * Converts a value to a type, or throws a `ConversionFault`. With `isEarly`, a string with `${…}` fits every type,
 * because only the node can resolve it.
 */
export function converted(value: unknown, type: Type, isEarly: boolean): Plain {
  return plainValue(convert(valueOf(inShapeOf(type, value), isEarly), type));
}

/** Plugins declare blocks such as `labels { … }` as arguments, either as a map or as a list of maps. */
function inShapeOf({ kind }: Type, value: unknown): unknown {
  if (kind === "list" || kind === "set") return isBody(value) ? [value] : value;
  const bodies = kind === "map" || kind === "object" ? bodiesIn(value) : undefined;
  return bodies === undefined ? value : mergedBodies(bodies);
}

function valueOf(value: unknown, isEarly: boolean): Value {
  if (value === null || value === undefined) return { kind: "null", type: dynamicType };
  if (typeof value === "boolean") return { kind: "bool", value };
  if (typeof value === "string") return isEarly && value.includes("${") ? unknownValue : stringValue(value);
  if (Array.isArray(value)) return { kind: "tuple", items: value.map((item) => valueOf(item, isEarly)) };
  if (isBody(value)) return objectValue(Object.entries(value).map(([key, item]) => [key, valueOf(item, isEarly)]));
  return convert(stringValue((value as number | ExactNumber).toString()), numberType);
}

/** Reads a type such as `list(string)`. Throws if it is invalid. */
export function typeIn(text: string): Type {
  const { expression, diagnostics } = parseExpressionText(text, "schema");
  const type = expression && !hasErrors(diagnostics) ? parseType(expression, { allowsAny: true }) : undefined;
  if (type === undefined || "summary" in type) throw new Error(`${JSON.stringify(text)} is not a type`);
  return type;
}

/** Evaluates a constant expression of HCL. Throws if it is invalid, or costs much more than its length. */
export function literalIn(text: string): Plain {
  const { expression, source, diagnostics: syntax } = parseExpressionText(text, "schema");
  const diagnostics = new Diagnostics(source);
  const budget = new Budget(0, LITERAL_STEPS + LITERAL_STEPS_PER_CHARACTER * text.length);
  const value = expression && new Evaluator(source, { diagnostics, budget }).evaluate(expression, emptyScope);
  if (value === undefined || hasErrors([...syntax, ...diagnostics.sorted()]))
    throw new Error(`${JSON.stringify(text)} is not a constant`);
  budget.walk(value);
  return plainValue(value);
}
