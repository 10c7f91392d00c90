import { compileRegex, type Regex, type RegexMatch, type ReplacementMeter } from "#core/values";
import type { TemplateFunction } from "../evaluation/function.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { GoMap, stringMap, strings, type Value } from "../values/value.ts";
import { group, intValue, listOf, text } from "./define.ts";

const declare = group("Text");

/**
 * Changes the case of each character. As in Go, a character stays as it is if the result would be longer than one
 * character: `ß` has no upper case.
 */
function mapCase(value: string, change: (character: string) => string): string {
  let result = "";
  for (const character of value) {
    const changed = change(character);
    result += Array.from(changed).length === 1 ? changed : character;
  }
  return result;
}

export const toUpper = (value: string): string => mapCase(value, (character) => character.toUpperCase());
export const toLower = (value: string): string => mapCase(value, (character) => character.toLowerCase());

/** Changes the first letter of each word to upper case. Apostrophes and underscores do not separate words. */
export function toTitle(value: string): string {
  let previous = " ";
  let result = "";
  for (const character of value) {
    const isInside =
      /[\p{L}\p{Nd}_'\u2019]/u.test(previous) ||
      (previous.charCodeAt(0) < 0x80 && /[^\s\-!-/:-@[-`{-~]/.test(previous));
    result += isInside ? character : toUpper(character);
    previous = character;
  }
  return result;
}

export function trimSet(value: string, cutset: string, ends: "both" | "left" | "right" = "both"): string {
  const characters = Array.from(value);
  const cut = new Set(cutset);
  let [start, end] = [0, characters.length];
  if (ends !== "right") while (start < end && cut.has(characters[start] as string)) start += 1;
  if (ends !== "left") while (end > start && cut.has(characters[end - 1] as string)) end -= 1;
  return characters.slice(start, end).join("");
}

export function trimSpace(value: string): string {
  return value.replace(/^[\s\u0085]+|(?<![\s\u0085])[\s\u0085]+$/g, "");
}

/** Replaces all occurrences of a substring. An empty substring matches before, between and after the characters. */
export function replaceText(value: string, from: string, to: string, session: Session): string {
  session.step(value.length >> 4);
  const parts = from === "" ? ["", ...Array.from(value), ""] : value.split(from);
  const size = value.length + (parts.length - 1) * (to.length - from.length);
  if (size > session.limits.outputMax) refuse("the replaced text is too long");
  return parts.join(to);
}

const PARTS_PER_STEP = 4;

/** Counts the parts as steps before it creates them, because they need much more memory than the text. */
export function splitText(value: string, separator: string, session: Session): string[] {
  const count = separator === "" ? value.length : occurrences(value, separator);
  session.step(Math.floor(count / PARTS_PER_STEP));
  return separator === "" ? Array.from(value) : value.split(separator);
}

function occurrences(value: string, part: string): number {
  let count = 0;
  for (let at = value.indexOf(part); at !== -1; at = value.indexOf(part, at + part.length)) count += 1;
  return count;
}

export function pattern(source: string, session: Session): Regex {
  session.step(source.length);
  const compiled = compileRegex(source);
  if (!compiled.ok) return refuse(compiled.failure.message);
  charge(session)(compiled.value.size);
  return compiled.value;
}

/**
 * The regex engine reports its work in state transitions. A transition takes about an eighth of the time of a template
 * step, so the count is shifted right by three bits.
 */
const WORK_SHIFT = 3;

function charge(session: Session): (work: number) => void {
  return (work) => session.step(1 + (work >> WORK_SHIFT));
}

/** Returns the limits for one call that replaces the matches of a pattern. */
export function replacementMeter(session: Session): ReplacementMeter {
  let size = 0;
  const onText = (length: number): void => {
    size += length;
    if (size > session.limits.outputMax) refuse("the replaced text is too long");
  };
  return { onWork: charge(session), onText };
}

/** Finds at most `limit` matches and counts the work as steps. */
export function matches(regex: Regex, value: string, session: Session, limit = Number.POSITIVE_INFINITY): RegexMatch[] {
  return regex.findAll(value, limit, charge(session));
}

function indent(spaces: number, value: string, session: Session): string {
  if (spaces < 0) return refuse("indent value must be a positive integer");
  const lines = value.split("\n");
  if (spaces * lines.length > session.limits.outputMax) return refuse("the indented text is too long");
  if (lines.at(-1) === "") lines.pop();
  const pad = " ".repeat(spaces);
  const shown = lines.map((line) => (line === "" ? "" : pad + line)).join("\n");
  return value.endsWith("\n") ? `${shown}\n` : shown;
}

function split(separator: string, value: string, session: Session): Value {
  const trimmed = trimSpace(value);
  return strings(trimmed === "" ? [] : splitText(trimmed, separator, session));
}

function splitToMap(pairSeparator: string, keySeparator: string, value: string, session: Session): Value {
  const made = new GoMap(stringMap);
  for (const part of listOf(split(pairSeparator, value, session)) as readonly string[]) {
    const at = part.indexOf(keySeparator);
    if (at === -1 || keySeparator === "") continue;
    made.entries.set(trimSpace(part.slice(0, at)), trimSpace(part.slice(at + keySeparator.length)));
  }
  return made;
}

export const textFunctions: readonly TemplateFunction[] = [
  declare(
    "indent",
    "int; string",
    "string",
    "indents every line that is not empty by a number of spaces",
    ([spaces, value], session) => indent(intValue(spaces), text(value), session),
  ),
  declare("join", "string; []string", "string", "joins the elements of a list with a separator", ([separator, list]) =>
    (listOf(list) as readonly string[]).join(text(separator)),
  ),
  declare(
    "split",
    "string; string",
    "[]string",
    "splits a string at a separator, after removing the spaces around the string",
    ([separator, value], session) => split(text(separator), text(value), session),
  ),
  declare(
    "splitToMap",
    "string; string; string",
    "map[string]string",
    "splits a string into pairs at the first separator, and each pair at the second",
    (args, session) => splitToMap(text(args[0]), text(args[1]), text(args[2]), session),
  ),
  declare(
    "replaceAll",
    "string; string; string",
    "string",
    "replaces every occurrence of the first text with the second",
    ([from, to, value], session) => replaceText(text(value), text(from), text(to), session),
  ),
  declare(
    "regexReplaceAll",
    "string; string; string",
    "string",
    "replaces every match of a regular expression; $1 and ${name} insert groups",
    ([source, to, value], session) =>
      pattern(text(source), session).replaceAll(text(value), text(to), replacementMeter(session)),
  ),
  declare(
    "regexMatch",
    "string; string",
    "bool",
    "true if a regular expression (RE2) matches the text",
    ([source, value], session) => {
      return matches(pattern(text(source), session), text(value), session, 1).length > 0;
    },
  ),
  declare("toLower", "string", "string", "converts a string to lower case", ([value]) => toLower(text(value))),
  declare("toUpper", "string", "string", "converts a string to upper case", ([value]) => toUpper(text(value))),
  declare("toTitle", "string", "string", "capitalises each word", ([value]) => toTitle(text(value))),
  declare("trim", "string; string", "string", "removes the given characters from both ends", ([cutset, value]) =>
    trimSet(text(value), text(cutset)),
  ),
  declare("trimPrefix", "string; string", "string", "removes a prefix", ([prefix, value]) =>
    text(value).startsWith(text(prefix)) ? text(value).slice(text(prefix).length) : value,
  ),
  declare("trimSuffix", "string; string", "string", "removes a suffix", ([suffix, value]) =>
    text(suffix) !== "" && text(value).endsWith(text(suffix)) ? text(value).slice(0, -text(suffix).length) : value,
  ),
  declare("trimSpace", "string", "string", "removes the spaces at both ends", ([value]) => trimSpace(text(value))),
];
