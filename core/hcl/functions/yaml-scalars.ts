import type { Node, Scalar } from "yaml";
import { formatRfc3339, parseRfc3339 } from "#core/values";
import type { Budget } from "../budget.ts";
import { fromBigInt, type HclNumber, parseNumber } from "../number.ts";
import { FunctionFault } from "../scope.ts";
import { boolValue, nullValue, numberValue, stringValue, type Value } from "../value.ts";
import { decodeBase64 } from "./encoding.ts";

/** Returns the tag of a node in its short form, such as `!!str`. */
export function tagOf(node: Node): string | undefined {
  return node.tag?.replace("tag:yaml.org,2002:", "!!");
}

export function unsupportedTag(node: Node): FunctionFault {
  return new FunctionFault(`the tag ${JSON.stringify(tagOf(node))} is not supported for this value`, 0);
}

const tagReaders = new Map<string, (text: string) => Value | undefined>([
  ["!!str", stringValue],
  ["!!null", () => nullValue],
  ["!!bool", readWord],
  ["!!int", (text) => readNumber(text.replaceAll("_", ""))],
  ["!!float", (text) => readNumber(text.replaceAll("_", ""))],
  ["!!timestamp", readTimestamp],
]);

export function readScalar(node: Scalar, budget: Budget): Value {
  const text = node.source ?? "";
  // Aliases can cause the same long scalar to be read many times.
  budget.step(text.length >> 4);
  const tag = tagOf(node);
  if (tag === "!!binary") return stringValue(decodeBase64(text.replace(/\s/g, "")));
  const read = tag === undefined ? readUntagged : tagReaders.get(tag);
  if (read === undefined) throw unsupportedTag(node);
  const value = node.type === "PLAIN" || node.type === undefined ? read(text) : stringValue(text);
  if (value === undefined) throw new FunctionFault(`${JSON.stringify(text)} does not fit its tag ${tag}`, 0);
  // Charge for the size of the number. A short literal such as 1e-999 can be slow to compute, and slower still to
  // format as a key.
  if (value.kind === "number") budget.walk(value);
  return value;
}

function readUntagged(text: string): Value {
  return readWord(text) ?? readNumber(text) ?? readTimestamp(text) ?? stringValue(text);
}

const words: ReadonlyMap<string, Value> = new Map([
  ...["true", "yes", "on", "y"].map((word) => [word, boolValue(true)] as const),
  ...["false", "no", "off", "n"].map((word) => [word, boolValue(false)] as const),
  ...["", "~", "null"].map((word) => [word, nullValue] as const),
]);

/** Reads a boolean or null. Like Nomad, it follows YAML 1.1, in which words such as `yes` and `off` are booleans. */
function readWord(text: string): Value | undefined {
  const isOneCase = text === text.toLowerCase() || text === text.toUpperCase() || /^[A-Z][a-z]*$/.test(text);
  return isOneCase ? words.get(text.toLowerCase()) : undefined;
}

/** Reads a number. Like Nomad, it follows YAML 1.2, in which a leading zero does not make a number octal. */
function readNumber(text: string): Value | undefined {
  if (/^(\.(nan|NaN|NAN)|[+-]?\.(inf|Inf|INF))$/.test(text))
    throw new FunctionFault(`${text} is not a finite number; put it in quotes if it is a string`, 0);
  const isDecimal = /^[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(text);
  if (!isDecimal && !/^(0x[0-9a-fA-F]+|0o[0-7]+)$/.test(text)) return undefined;
  const number = isDecimal ? parseNumber(text) : unsigned64(BigInt(text));
  if (number === undefined)
    throw new FunctionFault(`the number ${text} is out of range; put it in quotes if it is a string`, 0);
  return numberValue(number);
}

function unsigned64(value: bigint): HclNumber | undefined {
  return value < 2n ** 64n ? fromBigInt(value) : undefined;
}

const timestamp = /^(\d{4}-\d\d?-\d\d?)(?:([Tt]| +)(\d\d?:\d\d?:\d\d?)(?:\.\d+)?(Z|[+-]\d\d:\d\d)?)?$/;

/** Converts a date or timestamp to RFC 3339. A time after `T` must have a zone, and a time after a space must not. */
function readTimestamp(text: string): Value | undefined {
  const [, date, separator = " ", clock = "0:0:0", zone] = timestamp.exec(text) ?? [];
  if (date === undefined || separator.startsWith(" ") !== (zone === undefined)) return undefined;
  const time = parseRfc3339(`${date}T${clock}${zone ?? "Z"}`.replace(/(?<!\d)\d(?!\d)/g, "0$&"));
  return time && stringValue(formatRfc3339(time));
}

const escapeLetters: ReadonlyMap<string, string> = new Map(
  Array.from('\0\x07\b\t\n\v\f\r\x1b"\\\x85\u2028\u2029', (character, at) => [character, '0abtnvfre"\\NLP'.charAt(at)]),
);
const needsEscape = /["\\\p{Cc}\u2028\u2029\ufeff\ufffe-\u{10ffff}]/gu;

/** Writes a string in double quotes with the escapes of YAML. */
export function quotedScalar(text: string, budget: Budget): string {
  budget.text(text.length);
  const escaped = text.replace(needsEscape, (character) => {
    const sequence = escapeLetters.get(character) ?? numericEscape(character.codePointAt(0) ?? 0);
    budget.text(sequence.length);
    return `\\${sequence}`;
  });
  return `"${escaped}"`;
}

function numericEscape(code: number): string {
  const hex = code.toString(16).toUpperCase();
  if (code <= 0xff) return `x${hex.padStart(2, "0")}`;
  return code <= 0xffff ? `u${hex.padStart(4, "0")}` : `U${hex.padStart(8, "0")}`;
}
