import { err, ExactNumber, ok, type Result, setMember } from "#core/base";

export interface JsonLimits {
  /** Limits how deeply objects and arrays may be nested. */
  readonly depthMax: number;
}

/** Matches a number that may have more digits than a double can hold. */
const LONG_NUMBER = /[\d.]{16}/;
/**
 * Matches an exponent of three or more digits, which is the only way for a short number to leave the range of a double.
 * UUIDs and base64 often contain similar sequences, so the pattern also requires a delimiter after the digits.
 */
const LONG_EXPONENT = /[eE][+-]?\d\d\d+(?:[ \t\r\n,\]}]|$)/;
const DEPTH_MAX = 1000;

/**
 * Parses JSON. A number that a double cannot hold exactly becomes an `ExactNumber`. Like Go's decoder, the parser
 * ignores everything after the first value.
 *
 * Most documents contain no long number and are not deeply nested. For those, JSON.parse is used because it is faster.
 */
export function parseJson(text: string, limits: JsonLimits = { depthMax: DEPTH_MAX }): Result<unknown> {
  if (LONG_NUMBER.test(text) || LONG_EXPONENT.test(text) || nestsDeeperThan(text, limits.depthMax))
    return parseExactly(text, limits);
  try {
    return ok(JSON.parse(text));
  } catch {
    return parseExactly(text, limits);
  }
}

/** Says whether objects and arrays are nested too deeply, without parsing the document. */
export function nestsDeeperThan(text: string, depthMax: number): boolean {
  if (countUpTo(text, "[", depthMax + 1) + countUpTo(text, "{", depthMax + 1) <= depthMax) return false;
  let depth = 0;
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code === 0x22) index = closingQuote(text, index);
    else if (code === 0x5b || code === 0x7b) {
      if (++depth > depthMax) return true;
    } else if (code === 0x5d || code === 0x7d) depth--;
  }
  return false;
}

/**
 * Says whether a JSON document has too many values, or an object with too many members, without parsing it. It
 * estimates the values by counting commas and opening brackets outside strings, and the members by counting colons.
 */
export function hasMoreJsonValues(text: string, valuesMax: number, membersMax: number): boolean {
  if (text.length <= Math.min(valuesMax, membersMax)) return false;
  const outerMembers: number[] = [];
  let [values, members] = [0, 0];
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code === 0x22) index = closingQuote(text, index);
    else if (code === 0x2c || code === 0x5b) values++;
    else if (code === 0x3a) members++;
    else if (code === 0x7d) members = outerMembers.pop() ?? 0;
    else if (code === 0x7b) {
      outerMembers.push(members);
      members = 0;
      values++;
    }
    if (values > valuesMax || members > membersMax) return true;
  }
  return false;
}

/** Finds the end of the string that begins at `start`. If the string is not closed, that is the end of the text. */
function closingQuote(text: string, start: number): number {
  let index = start + 1;
  for (; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code === 0x22) break;
    if (code === 0x5c) index++;
  }
  return index;
}

/**
 * Counts the occurrences of a character, up to `countMax`. This is much faster than the loop in `nestsDeeperThan`, and
 * most documents have too few brackets to need that loop.
 */
function countUpTo(text: string, character: string, countMax: number): number {
  let count = 0;
  for (let at = text.indexOf(character); at >= 0 && count < countMax; at = text.indexOf(character, at + 1)) count++;
  return count;
}

class JsonError extends Error {}

function parseExactly(text: string, limits: JsonLimits): Result<unknown> {
  try {
    return ok(new ExactParser(text, limits.depthMax).parse());
  } catch (error) {
    if (error instanceof JsonError) return err("bad_request", error.message);
    throw error;
  }
}

const NUMBER_AT = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const STRING_AT = /"(?:[^"\\]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*"/y;
const SPACE_AT = /[ \t\r\n]*/y;

/** A recursive descent parser that keeps long numbers exact and words its errors like Go's decoder. */
class ExactParser {
  readonly #text: string;
  readonly #depthMax: number;
  #at = 0;

  constructor(text: string, depthMax: number) {
    this.#text = text;
    this.#depthMax = depthMax;
  }

  parse(): unknown {
    this.#space();
    return this.#value(0);
  }

  #value(depth: number): unknown {
    if (depth > this.#depthMax) throw new JsonError("exceeded max depth");
    const first = this.#text[this.#at];
    if (first === "{") return this.#object(depth);
    if (first === "[") return this.#array(depth);
    if (first === '"') return this.#string();
    for (const [word, value] of [
      ["true", true],
      ["false", false],
      ["null", null],
    ] as const) {
      if (this.#text.startsWith(word, this.#at)) {
        this.#at += word.length;
        return value;
      }
    }
    return this.#number();
  }

  #object(depth: number): unknown {
    const result: Record<string, unknown> = {};
    this.#at++;
    this.#space();
    if (this.#take("}")) return result;
    for (;;) {
      this.#space();
      const key = this.#string("looking for beginning of object key string");
      this.#space();
      if (!this.#take(":")) throw this.#unexpected("after object key");
      this.#space();
      setMember(result, key, this.#value(depth + 1));
      this.#space();
      if (this.#take("}")) return result;
      if (!this.#take(",")) throw this.#unexpected("after object key:value pair");
    }
  }

  #array(depth: number): unknown {
    const result: unknown[] = [];
    this.#at++;
    this.#space();
    if (this.#take("]")) return result;
    for (;;) {
      this.#space();
      result.push(this.#value(depth + 1));
      this.#space();
      if (this.#take("]")) return result;
      if (!this.#take(",")) throw this.#unexpected("after array element");
    }
  }

  #string(where = "looking for beginning of value"): string {
    STRING_AT.lastIndex = this.#at;
    const found = STRING_AT.exec(this.#text);
    if (!found) throw this.#unexpected(this.#text[this.#at] === '"' ? "in string literal" : where);
    this.#at = STRING_AT.lastIndex;
    try {
      return JSON.parse(found[0]) as string;
    } catch {
      throw new JsonError("invalid control character in string literal");
    }
  }

  #number(): number | ExactNumber {
    NUMBER_AT.lastIndex = this.#at;
    const found = NUMBER_AT.exec(this.#text);
    if (!found) throw this.#unexpected("looking for beginning of value");
    this.#at = NUMBER_AT.lastIndex;
    const value = Number(found[0]);
    return isSame(found[0], value) ? value : new ExactNumber(found[0]);
  }

  #space(): void {
    SPACE_AT.lastIndex = this.#at;
    SPACE_AT.exec(this.#text);
    this.#at = SPACE_AT.lastIndex;
  }

  #take(mark: string): boolean {
    if (this.#text[this.#at] !== mark) return false;
    this.#at++;
    return true;
  }

  #unexpected(where: string): JsonError {
    const found = this.#text[this.#at];
    if (found === undefined) return new JsonError("unexpected EOF");
    return new JsonError(`invalid character ${found === "'" ? `'\\''` : `'${found}'`} ${where}`);
  }
}

/** Says whether a double is the same number as the literal. Both are compared as digits and exponent. */
function isSame(literal: string, value: number): boolean {
  if (!Number.isFinite(value)) return false;
  if (literal.length < 16 && !LONG_EXPONENT.test(literal)) return true;
  if (Number.isSafeInteger(value) && /^-?\d+$/.test(literal)) return true;
  return normalise(literal) === normalise(String(value));
}

function normalise(literal: string): string {
  const [, sign = "", whole = "", fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(literal) ?? [];
  const digits = `${whole}${fraction}`.replace(/^0+/, "");
  const trimmed = digits.replace(/(?<!0)0+$/, "");
  const scale = trimmed === "" ? 0 : Number(exponent) - fraction.length + (digits.length - trimmed.length);
  return `${sign}${trimmed}e${scale}`;
}
