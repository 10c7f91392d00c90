import type { TemplateFunction } from "../evaluation/function.ts";
import { show } from "../format/default.ts";
import { type Declare, group } from "../functions/define.ts";
import { floatOf } from "../functions/encoding.ts";
import { Int, JsonNumber, List, type Value } from "../values/value.ts";

/** Declares functions of the Sprig library. Their names start with `sprig_`. */
export function sprig(title: string, kind: TemplateFunction["kind"] = "pure"): Declare {
  const declare = group(`sprig: ${title}`, kind);
  return (name, params, result, summary, call) => declare(`sprig_${name}`, params, result, summary, call);
}

/**
 * Declares a function under two names, such as `first` and `mustFirst`. In Sprig, the former panics if an argument is
 * wrong and the latter returns an error. Here both fail with the same error.
 */
export function both(declare: Declare, ...[name, ...rest]: Parameters<Declare>): readonly TemplateFunction[] {
  return [declare(name, ...rest), declare(`must${name.charAt(0).toUpperCase()}${name.slice(1)}`, ...rest)];
}

/** Converts a value to a string, as Sprig's `toString` does. */
export function textOf(value: Value): string {
  return show(value);
}

/**
 * Converts the elements of a list to strings, and skips nil elements. If `value` itself is nil, the result is empty.
 * Any other value that is not a list counts as a list with one element.
 */
export function textsOf(value: Value): string[] {
  if (value == null) return [];
  if (value instanceof List) return value.items.filter((item) => item != null).map(textOf);
  return [textOf(value)];
}

/** Converts any value to a float. Strings are parsed, booleans become 0 or 1, and everything else becomes 0. */
export function toFloat(value: Value): number {
  if (typeof value === "number") return value;
  if (value instanceof Int) return Number(value.value);
  if (typeof value === "boolean") return value ? 1 : 0;
  const text = value instanceof JsonNumber ? value.text : value;
  return typeof text === "string" ? (floatOf(text) ?? 0) : 0;
}

/** Converts any value to an integer and drops its fraction. */
export function toBig(value: Value): bigint {
  if (value instanceof Int) return BigInt(value.value);
  if (typeof value === "string" && /^[-+]?\d+$/.test(value)) return BigInt(value.replace(/^\+/, ""));
  const number = toFloat(value);
  return Number.isFinite(number) ? BigInt(Math.trunc(number)) : 0n;
}
