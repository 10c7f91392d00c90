import type { TemplateFunction } from "../evaluation/function.ts";
import { quote } from "../format/quote.ts";
import { intValue, text } from "../functions/define.ts";
import { replaceText, splitText, toLower, toTitle, toUpper, trimSet, trimSpace } from "../functions/text.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { GoMap, List, stringMap, strings, type Value } from "../values/value.ts";
import { sprig, textOf, textsOf } from "./define.ts";
import { camelCase, delimited, initials, swapCase, wrap } from "./words.ts";

const declare = sprig("text");
const local = sprig("text", "local");

function chargeAndCheckSize(size: number, session: Session): void {
  session.step(size >> 4);
  if (size > session.limits.outputMax) refuse("the text is too long");
}

function indented(spaces: number, value: string, session: Session): string {
  const count = Math.max(0, spaces);
  const lines = value.split("\n");
  chargeAndCheckSize(value.length + lines.length * count, session);
  const pad = " ".repeat(count);
  return pad + lines.join(`\n${pad}`);
}

function substring([start, end, value]: readonly Value[]): string {
  const [from, to, source] = [intValue(start), intValue(end), text(value)];
  if (from < 0) return source.slice(0, Math.max(0, to));
  if (to < 0 || to > source.length) return source.slice(from);
  return source.slice(from, to);
}

function truncated(count: number, value: string): string {
  if (count < 0 && value.length + count > 0) return value.slice(value.length + count);
  return count >= 0 && value.length > count ? value.slice(0, count) : value;
}

const ELLIPSIS = "...";

function abbreviated(offset: number, width: number, value: string): string {
  if (width < 4 || (offset > 0 && width < 7) || value.length <= width) return value;
  let from = Math.min(offset, value.length);
  if (value.length - from < width - ELLIPSIS.length) from = value.length - (width - ELLIPSIS.length);
  if (from <= 4) return value.slice(0, width - ELLIPSIS.length) + ELLIPSIS;
  if (from + width - ELLIPSIS.length < value.length)
    return ELLIPSIS + abbreviated(0, width - ELLIPSIS.length, value.slice(from));
  return ELLIPSIS + value.slice(value.length - (width - ELLIPSIS.length));
}

/** Returns a map of the parts under the keys `_0`, `_1` and so on. */
function numbered(parts: readonly string[]): GoMap {
  return new GoMap(
    stringMap,
    parts.map((part, index) => [`_${index}`, part] as const),
  );
}

function splitAtMost(separator: string, count: number, value: string, session: Session): string[] {
  const parts = splitText(value, separator, session);
  if (count === 0) return [];
  if (count < 0 || parts.length <= count) return parts;
  return [...parts.slice(0, count - 1), parts.slice(count - 1).join(separator)];
}

function shuffled(value: string, session: Session): string {
  const characters = Array.from(value);
  for (let at = characters.length - 1; at > 0; at--) {
    const other = session.random.below(at + 1);
    [characters[at], characters[other]] = [characters[other] as string, characters[at] as string];
  }
  return characters.join("");
}

function quoted(args: readonly Value[], mark: (value: string) => string): string {
  return args
    .filter((arg) => arg != null)
    .map((arg) => mark(textOf(arg)))
    .join(" ");
}

function repeated(count: number, value: string, session: Session): string {
  if (count < 0) return refuse("strings: negative Repeat count");
  chargeAndCheckSize(count * value.length, session);
  return value.repeat(count);
}

export const sprigText: readonly TemplateFunction[] = [
  declare("hello", "", "string", "the text `Hello!`", () => "Hello!"),
  declare("upper", "string", "string", "converts a string to upper case", ([value]) => toUpper(text(value))),
  declare("lower", "string", "string", "converts a string to lower case", ([value]) => toLower(text(value))),
  declare("title", "string", "string", "capitalises each word", ([value]) => toTitle(text(value))),
  declare("untitle", "string", "string", "changes the first letter of each word to lower case", ([value]) =>
    text(value).replace(/(^|\s)(\S)/g, (_, space: string, first: string) => space + toLower(first)),
  ),
  declare("trim", "string", "string", "removes the spaces at both ends", ([value]) => trimSpace(text(value))),
  declare("trimAll", "string; string", "string", "removes the given characters from both ends", ([cut, value]) =>
    trimSet(text(value), text(cut)),
  ),
  declare("trimall", "string; string", "string", "another name for sprig_trimAll", ([cut, value]) =>
    trimSet(text(value), text(cut)),
  ),
  declare("trimSuffix", "string; string", "string", "removes a suffix", ([suffix, value]) =>
    text(suffix) !== "" && text(value).endsWith(text(suffix)) ? text(value).slice(0, -text(suffix).length) : value,
  ),
  declare("trimPrefix", "string; string", "string", "removes a prefix", ([prefix, value]) =>
    text(value).startsWith(text(prefix)) ? text(value).slice(text(prefix).length) : value,
  ),
  declare("nospace", "string", "string", "removes all spaces", ([value]) => text(value).replace(/\s/g, "")),
  declare("initials", "string", "string", "the first letter of each word", ([value]) => initials(text(value))),
  declare("swapcase", "string", "string", "swaps upper and lower case", ([value]) => swapCase(text(value))),
  declare("snakecase", "string", "string", "converts a name to snake_case", ([value]) => delimited(text(value), "_")),
  declare("kebabcase", "string", "string", "converts a name to kebab-case", ([value]) => delimited(text(value), "-")),
  declare("camelcase", "string", "string", "converts a name to CamelCase", ([value]) => camelCase(text(value))),
  declare("wrap", "int; string", "string", "wraps lines after a number of characters", ([width, value]) =>
    wrap(text(value), intValue(width), "\n", false),
  ),
  declare(
    "wrapWith",
    "int; string; string",
    "string",
    "wraps lines after a number of characters, with the given line break",
    ([width, end, value]) => wrap(text(value), intValue(width), text(end), true),
  ),
  declare("contains", "string; string", "bool", "true if the second text contains the first", ([part, value]) =>
    text(value).includes(text(part)),
  ),
  declare("hasPrefix", "string; string", "bool", "true if the second text starts with the first", ([part, value]) =>
    text(value).startsWith(text(part)),
  ),
  declare("hasSuffix", "string; string", "bool", "true if the second text ends with the first", ([part, value]) =>
    text(value).endsWith(text(part)),
  ),
  declare("quote", "any...", "string", "puts each argument in double quotes", (args) =>
    quoted(args, (value) => quote(value)),
  ),
  declare("squote", "any...", "string", "puts each argument in single quotes", (args) =>
    quoted(args, (value) => `'${value}'`),
  ),
  declare("cat", "any...", "string", "joins the arguments with spaces", (args) =>
    args
      .filter((arg) => arg != null)
      .map(textOf)
      .join(" "),
  ),
  declare("indent", "int; string", "string", "indents every line by a number of spaces", ([spaces, value], session) =>
    indented(intValue(spaces), text(value), session),
  ),
  declare(
    "nindent",
    "int; string",
    "string",
    "like sprig_indent, but starts with a line break",
    ([spaces, value], session) => `\n${indented(intValue(spaces), text(value), session)}`,
  ),
  declare(
    "replace",
    "string; string; string",
    "string",
    "replaces every occurrence of the first text with the second",
    ([from, to, value], session) => replaceText(text(value), text(from), text(to), session),
  ),
  declare(
    "plural",
    "string; string; int",
    "string",
    "the first text if the number is 1, otherwise the second",
    ([one, many, count]) => (intValue(count) === 1 ? one : many),
  ),
  declare("repeat", "int; string", "string", "repeats a string a number of times", ([count, value], session) =>
    repeated(intValue(count), text(value), session),
  ),
  declare("substr", "int; int; string", "string", "the part of a string from a start up to an end", substring),
  declare(
    "trunc",
    "int; string",
    "string",
    "the first characters of a string, or the last ones if the number is negative",
    ([count, value]) => truncated(intValue(count), text(value)),
  ),
  declare(
    "abbrev",
    "int; string",
    "string",
    "shortens a string to a number of characters and adds `...`",
    ([width, value]) => abbreviated(0, intValue(width), text(value)),
  ),
  declare(
    "abbrevboth",
    "int; int; string",
    "string",
    "shortens a string at both ends and adds `...`",
    ([offset, width, value]) => abbreviated(intValue(offset), intValue(width), text(value)),
  ),
  declare(
    "split",
    "string; string",
    "map[string]string",
    "splits a string at a separator; the parts have the keys _0, _1, …",
    ([separator, value], session) => numbered(splitText(text(value), text(separator), session)),
  ),
  declare("splitList", "string; string", "[]string", "splits a string at a separator", ([separator, value], session) =>
    strings(splitText(text(value), text(separator), session)),
  ),
  declare(
    "splitn",
    "string; int; string",
    "map[string]string",
    "splits a string into at most a number of parts with the keys _0, _1, …",
    ([separator, count, value], session) =>
      numbered(splitAtMost(text(value) === "" ? "\u0000" : text(separator), intValue(count), text(value), session)),
  ),
  declare("join", "string; any", "string", "joins the elements of a list with a separator", ([separator, list]) =>
    textsOf(list).join(text(separator)),
  ),
  declare("toString", "any", "string", "converts a value to text", ([value]) => textOf(value)),
  declare("toStrings", "any", "[]string", "converts each element of a list to text", ([list]) =>
    strings(textsOf(list)),
  ),
  declare("sortAlpha", "any", "[]string", "sorts the elements of a list as strings", ([list]) =>
    list instanceof List ? strings(textsOf(list).sort()) : strings(textsOf(list)),
  ),
  local("shuffle", "string", "string", "puts the characters of a string in random order", ([value], session) =>
    shuffled(text(value), session),
  ),
];
