import { formatDecimal } from "#core/values";
import type { Budget } from "../budget.ts";
import { tryConvert } from "../convert.ts";
import { digitsOf, type HclNumber, isInteger, toBigInt } from "../number.ts";
import { FunctionFault, type HclFunction } from "../scope.ts";
import { boolType, numberType, stringType, type Type } from "../type.ts";
import { countGraphemes, graphemes } from "../graphemes.ts";
import { listValue, stringValue, type Value } from "../value.ts";
import { aString, chargeTexts, define, nullable, textOf } from "./define.ts";
import { encodeJsonValue } from "./json-functions.ts";
import { made } from "./strings.ts";

const verb = /%(?:%|([#+\- 0]*)(\d{1,4})?(?:\.(\d{0,4}))?(?:\[(\d{1,3})\])?([a-zA-Z]))/g;

interface Verb {
  readonly letter: string;
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
}

function precisionOf(digits: string | undefined): number | undefined {
  return digits === undefined ? undefined : Number(digits);
}

/** Formats values like Go's fmt. It supports the verbs that HCL allows: v t b d o x X e E f g G s q. */
export function formatText(template: string, values: readonly Value[], budget: Budget): string {
  let next = 0;
  let highest = 0;
  const stray = /%(?!%|[#+\- 0]*\d{0,4}(?:\.\d{0,4})?(?:\[\d{1,3}\])?[a-zA-Z])/.exec(template.replaceAll("%%", ""));
  if (stray !== null) throw new FunctionFault("unrecognized format sequence after %", 0);
  budget.text(template.length);
  const text = template.replace(
    verb,
    (whole, flags?: string, width?: string, precision?: string, at?: string, letter?: string) => {
      if (letter === undefined) return "%";
      if (at !== undefined) next = Number(at) - 1;
      const value = values[next];
      if (value === undefined)
        throw new FunctionFault(
          `not enough arguments for ${JSON.stringify(whole)}: need ${next + 1}, have ${values.length}`,
        );
      next += 1;
      highest = Math.max(highest, next);
      const spec = { letter, flags: flags ?? "", width: Number(width ?? 0), precision: precisionOf(precision) };
      // Charge the budget before the string is built, because a format may repeat the same argument many times.
      budget.walk(value);
      // The time to find the digits of a number grows faster than their count.
      if (value.kind === "number") budget.step((budget.weigh(value) ** 2) >> 7);
      chargeTexts(value, budget);
      budget.text(spec.width + (spec.precision ?? 0));
      return apply(value, next, spec);
    },
  );
  if (highest < values.length && !/\[\d/.test(template))
    throw new FunctionFault(`too many arguments; only ${highest} used by the format`);
  return text;
}

function apply(value: Value, position: number, spec: Verb): string {
  const { letter } = spec;
  if (letter === "v") return padded(spec.flags.includes("#") ? encodeJsonValue(value) : general(value), spec);
  if (value.kind === "null")
    throw new FunctionFault(`unsupported value for "%${letter}": null value cannot be formatted`, position);
  if (letter === "t") return padded(String((needed(value, boolType, position) as { value: boolean }).value), spec);
  if (letter === "s" || letter === "q") return textVerb(textOf(needed(value, stringType, position)), spec);
  const number = needed(value, numberType, position);
  if (number.kind !== "number") throw new FunctionFault("a number is required", position);
  return numberVerb(number.value, spec, position);
}

function needed(value: Value, type: Type, position: number): Value {
  const converted = tryConvert(value, type);
  if (converted === undefined) throw new FunctionFault(`unsupported value: a ${type.kind} is required`, position);
  return converted;
}

function general(value: Value): string {
  if (value.kind === "string") return value.value;
  if (value.kind === "number") return floatText(value.value, "g", -1);
  return encodeJsonValue(value);
}

function textVerb(text: string, spec: Verb): string {
  const cut = spec.precision === undefined ? text : graphemes(text).slice(0, spec.precision).join("");
  return padded(spec.letter === "q" ? JSON.stringify(cut) : cut, spec);
}

const integerVerbs: ReadonlyMap<string, { readonly base: number; readonly prefix: string }> = new Map([
  ["b", { base: 2, prefix: "0b" }],
  ["o", { base: 8, prefix: "0" }],
  ["d", { base: 10, prefix: "" }],
  ["x", { base: 16, prefix: "0x" }],
  ["X", { base: 16, prefix: "0X" }],
]);

function numberVerb(value: HclNumber, spec: Verb, position: number): string {
  const { letter, flags, precision } = spec;
  const form = integerVerbs.get(letter);
  if (form === undefined) return floatVerb(value, spec, position);
  if (!isInteger(value))
    throw new FunctionFault(`unsupported value for "%${letter}": an integer is required`, position);
  const whole = toBigInt(value);
  if (whole === 0n && precision === 0) return "";
  const digits = (whole < 0n ? -whole : whole).toString(form.base).padStart(precision ?? 0, "0");
  const lead = signOf(whole < 0n, spec) + (flags.includes("#") ? form.prefix : "");
  // As in C, the flag `0` is ignored if an integer has a precision.
  const padding = precision === undefined ? spec : { ...spec, flags: flags.replaceAll("0", "") };
  return padded(letter === "X" ? digits.toUpperCase() : digits, padding, lead);
}

function floatVerb(value: HclNumber, spec: Verb, position: number): string {
  const { letter, precision } = spec;
  if (!"eEfgG".includes(letter)) throw new FunctionFault(`unsupported format verb "%${letter}"`, position);
  const text = floatText(value, letter, precision ?? ("gG".includes(letter) ? -1 : 6));
  return padded(text.replace(/^-/, ""), spec, signOf(text.startsWith("-"), spec));
}

function floatText(value: HclNumber, letter: string, precision: number): string {
  return formatDecimal(digitsOf(value, precision < 0 ? "shortest" : "exact"), letter, precision);
}

function signOf(isNegative: boolean, { flags }: Verb): string {
  if (isNegative) return "-";
  return flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
}

/** Pads a string to the width of the verb. `lead` holds the sign and the prefix, which stay in front of any zeros. */
function padded(text: string, { width, flags }: Verb, lead = ""): string {
  const missing = Math.max(0, width - lead.length - countGraphemes(text));
  if (flags.includes("-")) return lead + text + " ".repeat(missing);
  return flags.includes("0") ? lead + "0".repeat(missing) + text : " ".repeat(missing) + lead + text;
}

function formatList(template: string, values: readonly Value[], budget: Budget): Value {
  const lists = values.filter((value) => "items" in value);
  const lengths = new Set(lists.map((list) => ("items" in list ? list.items.length : 0)));
  if (lengths.size > 1) throw new FunctionFault("the lists have different lengths");
  const count = lists.length === 0 ? 1 : ([...lengths][0] ?? 0);
  const rows = Array.from({ length: count }, (_, row) =>
    formatText(
      template,
      values.map((value) => ("items" in value ? (value.items[row] as Value) : value)),
      budget,
    ),
  );
  return listValue(rows.map(stringValue), stringType);
}

export const formatFunctions: ReadonlyMap<string, HclFunction> = new Map<string, HclFunction>([
  [
    "format",
    define(
      [aString("format")],
      ([template, ...values], budget) => made(formatText(textOf(template), values, budget), budget),
      nullable("args"),
    ),
  ],
  [
    "formatlist",
    define(
      [aString("format")],
      ([template, ...values], budget) => formatList(textOf(template), values, budget),
      nullable("args"),
    ),
  ],
]);
