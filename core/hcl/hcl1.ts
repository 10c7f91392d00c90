import type { JsonArray, JsonMember, JsonNode, JsonObject, JsonScalar, Label } from "./ast.ts";
import type { Diagnostics } from "./diagnostic.ts";
import { readHeredoc, readString } from "./hcl1-strings.ts";
import { limits } from "./limits.ts";
import { fromBigInt, type HclNumber, negate, parseNumber } from "./number.ts";
import type { Span } from "./source.ts";
import { boolValue, numberValue, stringValue, type Value } from "./value.ts";

const blank = /\s+|(?:#|\/\/)[^\n]*/y;
const nameToken = /[\p{L}_][\p{L}\p{Nd}_.-]*/uy;
const numberToken = /-?\.?\d(?:[eE][+-]|[\w.]){0,400}/y;

/**
 * Parses HCL 1. Like JSON, HCL 1 has no expressions and does not distinguish blocks from objects, so the result is the
 * tree of the equivalent JSON. Parsing stops at the first error, because line breaks have no meaning in HCL 1 and so
 * offer no point at which to resume.
 */
export function readHcl1(diagnostics: Diagnostics): JsonObject | undefined {
  try {
    return new Hcl1Reader(diagnostics).file();
  } catch (error) {
    if (error instanceof Reported) return undefined;
    throw error;
  }
}

/** Aborts parsing after an error has been added to the diagnostics. */
class Reported extends Error {}

class Hcl1Reader {
  readonly #text: string;
  readonly #diagnostics: Diagnostics;
  #at = 0;
  #values = 0;

  constructor(diagnostics: Diagnostics) {
    this.#text = diagnostics.source.text;
    this.#diagnostics = diagnostics;
  }

  file(): JsonObject {
    const members = this.#members(0);
    if (this.#peek() === "}") this.#fail("Unexpected brace", `There is no open block that this "}" could close.`);
    return { kind: "jsonObject", members, start: 0, end: this.#at };
  }

  #members(depth: number): JsonMember[] {
    const members: JsonMember[] = [];
    while (this.#peek() !== "" && this.#peek() !== "}") {
      const name = this.#name("the name of an argument or of a block");
      members.push(memberOf(name, this.#take("=") ? this.#value(depth) : this.#block(depth)));
      this.#take(",");
    }
    return members;
  }

  /** Reads the labels and the body of a block. Each label becomes an object with one member. */
  #block(depth: number): JsonObject {
    this.#count(depth);
    if (this.#peek() === "{") return { ...this.#object(depth), writtenAs: "block" };
    const label = this.#name(`"=" and a value, or the labels and "{" of a block`);
    const member = memberOf(label, this.#block(depth + 1));
    return { kind: "jsonObject", members: [member], writtenAs: "label", start: member.start, end: member.end };
  }

  #name(expected: string): Label {
    const isQuoted = this.#peek() === '"';
    const start = this.#at;
    const value = isQuoted ? this.#string(readString) : this.#match(nameToken);
    if (value === undefined) this.#fail("Invalid block or argument", `Expected ${expected}, found ${this.#found()}.`);
    return { value, start, end: this.#at };
  }

  #value(depth: number): JsonNode {
    this.#count(depth);
    const next = this.#peek();
    if (next === "{") return this.#object(depth);
    if (next === "[") return this.#list(depth);
    const start = this.#at;
    const value = this.#scalar(next);
    return { kind: "jsonScalar", value, start, end: this.#at } satisfies JsonScalar;
  }

  #scalar(next: string): Value {
    if (next === '"') return stringValue(this.#string(readString));
    if (next === "<") return stringValue(this.#string(readHeredoc));
    const start = this.#at;
    const digits = this.#match(numberToken);
    if (digits === undefined) return this.#boolean();
    const span = { start, end: this.#at };
    return numberValue(numberOf(digits) ?? this.#fail("Invalid number", "This is not a number. Add quotes.", span));
  }

  #boolean(): Value {
    const start = this.#at;
    const word = this.#match(nameToken);
    if (word === "true" || word === "false") return boolValue(word === "true");
    const detail = "Expected a string in double quotes, a number, true, false, a list or an object.";
    if (word === undefined) this.#fail("Invalid value", detail);
    const place = this.#place(start);
    this.#fail("Invalid value", detail, { start, end: this.#at }, `At ${place}: Unknown token: ${place} IDENT ${word}`);
  }

  #string(read: typeof readString): string {
    const result = read(this.#text, this.#at);
    if ("problem" in result) this.#fail("Invalid string", result.problem);
    this.#at = result.end;
    return result.value;
  }

  #object(depth: number): JsonObject {
    const start = this.#at;
    this.#at += 1;
    const members = this.#members(depth + 1);
    if (this.#take("}")) return { kind: "jsonObject", members, start, end: this.#at };
    this.#fail(
      "Unclosed configuration block",
      "The block that begins here has no closing brace before the end of the file. A brace may be missing further in.",
      { start, end: start + 1 },
      `At ${this.#place(this.#at, 1)}: object expected closing RBRACE got: EOF`,
    );
  }

  #list(depth: number): JsonArray {
    const start = this.#at;
    this.#at += 1;
    const items: JsonNode[] = [];
    while (!this.#take("]")) {
      items.push(this.#value(depth + 1));
      if (!this.#take(",") && this.#peek() !== "]")
        this.#fail("Missing separator", `Expected "," or "]", found ${this.#found()}.`);
    }
    return { kind: "jsonArray", items, start, end: this.#at };
  }

  #count(depth: number): void {
    this.#values += 1;
    if (this.#values > limits.tokens) this.#fail("File too large", `A file may have at most ${limits.tokens} values.`);
    if (depth >= limits.nesting)
      this.#fail("Nesting too deep", `Blocks and values may be nested at most ${limits.nesting} levels deep.`);
  }

  /** Skips spaces and comments, and returns the next character, or an empty string at the end of the file. */
  #peek(): string {
    for (;;) {
      if (this.#text.startsWith("/*", this.#at)) this.#skipComment();
      else if (this.#match(blank) === undefined) return this.#text[this.#at] ?? "";
    }
  }

  #skipComment(): void {
    const end = this.#text.indexOf("*/", this.#at + 2);
    if (end === -1) this.#fail("Unclosed comment", `The comment that begins here has no closing "*/".`);
    this.#at = end + 2;
  }

  #take(character: string): boolean {
    const isNext = this.#peek() === character;
    if (isNext) this.#at += 1;
    return isNext;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found !== undefined) this.#at = pattern.lastIndex;
    return found;
  }

  #found(): string {
    return this.#peek() === "" ? "the end of the file" : JSON.stringify(this.#peek());
  }

  #place(offset: number, extraColumns = 0): string {
    const { line, column } = this.#diagnostics.source.position(offset);
    return `${line}:${column + extraColumns}`;
  }

  #fail(summary: string, detail: string, span?: Span, compatible?: string): never {
    const here = { start: this.#at, end: Math.min(this.#at + 1, this.#text.length) };
    this.#diagnostics.add(span ?? here, summary, detail, compatible === undefined ? {} : { compatible });
    throw new Reported();
  }
}

function memberOf({ value: name, start, end }: Label, value: JsonNode): JsonMember {
  return { name, nameSpan: { start, end }, value, start, end: value.end };
}

function numberOf(text: string): HclNumber | undefined {
  if (text.startsWith("-")) {
    const positive = numberOf(text.slice(1));
    return positive === undefined ? undefined : negate(positive);
  }
  if (/^0x[\da-f]+$/i.test(text)) return fromBigInt(BigInt(text));
  if (/^0[0-7]+$/.test(text)) return fromBigInt(BigInt(`0o${text}`));
  return parseNumber(text.startsWith(".") ? `0${text}` : text);
}
