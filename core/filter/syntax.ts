/** The parts of a selector: `Meta.team` and `Meta["team"]` are both `["Meta", "team"]`. */
export type Selector = readonly string[];

export type Operator = "equal" | "contains" | "matches" | "empty";

export type Expression =
  | { readonly kind: "and" | "or"; readonly parts: readonly Expression[] }
  | { readonly kind: "not"; readonly part: Expression }
  | { readonly kind: "test"; readonly selector: Selector; readonly operator: Operator; readonly value: string };

/** Aborts parsing. Its message is shown to the caller. */
export class FilterFault extends Error {}

const DEPTH_MAX = 50;
const SPACE = "[ \\t\\r\\n]";
const WORD = /[a-zA-Z][a-zA-Z0-9_/-]*/y;
const NUMBER = /-?\d+(?:\.\d+)?/y;
const QUOTED = /"(?:[^"\\]|\\.)*"|`[^`]*`/y;
const SPACES = /[ \t\r\n]+/y;
const operators = ['"!="', '"=="', '"contains"', '"in"', '"is"', '"matches"', '"not"', SPACE];
const values = ['"\\""', '"`"', "[-0-9]", "[a-zA-Z]", SPACE];

/** A word, number or quoted string at the beginning of a test. */
interface Operand {
  readonly text: string;
  /** Undefined for numbers and quoted strings, which cannot name a field. */
  readonly selector: Selector | undefined;
}

/** Reads the syntax that https://github.com/hashicorp/go-bexpr describes. */
export class Parser {
  readonly #text: string;
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  parse(): Expression {
    const expression = this.#either();
    if (this.#at < this.#text.length) this.#refuse(['"and"', '"or"', SPACE, "EOF"]);
    return expression;
  }

  #either(): Expression {
    return this.#joined("or", () => this.#joined("and", () => this.#single()));
  }

  #joined(kind: "and" | "or", next: () => Expression): Expression {
    const parts = [next()];
    while (this.#takeWord(kind)) parts.push(next());
    return parts.length === 1 ? (parts[0] as Expression) : { kind, parts };
  }

  #single(): Expression {
    this.#space();
    if (++this.#depth > DEPTH_MAX) throw new FilterFault(`more than ${DEPTH_MAX} levels of parentheses and "not"`);
    const expression = this.#negated() ?? this.#grouped() ?? this.#test();
    this.#depth--;
    this.#space();
    return expression;
  }

  #negated(): Expression | undefined {
    return this.#takeWord("not") ? { kind: "not", part: this.#single() } : undefined;
  }

  #grouped(): Expression | undefined {
    if (!this.#take("(")) return undefined;
    const expression = this.#either();
    if (!this.#take(")")) this.#refuse(['")"', '"and"', '"or"', SPACE]);
    return expression;
  }

  #test(): Expression {
    const left = this.#operand(['"("', '"not"', ...values]);
    this.#space();
    if (this.#take("==")) return this.#compared(left, "equal");
    if (this.#take("!=")) return not(this.#compared(left, "equal"));
    if (this.#takeWord("is")) return this.#emptiness(left);
    const isNegated = this.#takeWord("not");
    const test = this.#worded(left, isNegated);
    return isNegated ? not(test) : test;
  }

  #worded(left: Operand, isNegated: boolean): Expression {
    if (this.#takeWord("contains")) return this.#compared(left, "contains");
    if (this.#takeWord("matches")) return this.#compared(left, "matches");
    if (!this.#takeWord("in")) this.#refuse(isNegated ? ['"contains"', '"in"', '"matches"', SPACE] : operators);
    this.#space();
    const selector = this.#selectorOf(this.#operand(["[a-zA-Z]", SPACE]));
    return { kind: "test", selector, operator: "contains", value: left.text };
  }

  #emptiness(left: Operand): Expression {
    const isNegated = this.#takeWord("not");
    if (!this.#takeWord("empty")) this.#refuse(isNegated ? ['"empty"', SPACE] : ['"empty"', '"not"', SPACE]);
    const test: Expression = { kind: "test", selector: this.#selectorOf(left), operator: "empty", value: "" };
    return isNegated ? not(test) : test;
  }

  #compared(left: Operand, operator: Operator): Expression {
    const selector = this.#selectorOf(left);
    this.#space();
    return { kind: "test", selector, operator, value: this.#operand(values).text };
  }

  #selectorOf({ text, selector }: Operand): Selector {
    if (selector) return selector;
    throw new FilterFault(`${JSON.stringify(text)} is a value, but the name of a field is needed in its place`);
  }

  #operand(expected: readonly string[]): Operand {
    const quoted = this.#match(QUOTED);
    if (quoted !== undefined) return { text: unquoted(quoted), selector: undefined };
    const number = this.#match(NUMBER);
    if (number !== undefined) return { text: number, selector: undefined };
    const start = this.#at;
    const first = this.#match(WORD) ?? this.#refuse(expected);
    const selector = [first];
    for (let part = this.#member(); part !== undefined; part = this.#member()) selector.push(part);
    return { text: this.#text.slice(start, this.#at), selector };
  }

  #member(): string | undefined {
    if (this.#take(".")) return this.#match(WORD) ?? this.#match(/\d+/y) ?? this.#refuse(["[0-9]", "[a-zA-Z]"]);
    if (!this.#take("[")) return undefined;
    const key = this.#match(QUOTED) ?? this.#refuse(['"\\""', '"`"']);
    if (!this.#take("]")) this.#refuse(['"]"']);
    return unquoted(key);
  }

  #space(): void {
    this.#match(SPACES);
  }

  #take(mark: string): boolean {
    if (!this.#text.startsWith(mark, this.#at)) return false;
    this.#at += mark.length;
    return true;
  }

  /** Consumes a keyword and the space around it. A longer word that only begins with the keyword does not match. */
  #takeWord(word: string): boolean {
    const start = this.#at;
    this.#space();
    if (this.#match(WORD) === word && !/[.[]/.test(this.#text[this.#at] ?? "")) {
      this.#space();
      return true;
    }
    this.#at = start;
    return false;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #refuse(expected: readonly string[]): never {
    const before = this.#text.slice(0, this.#at).split("\n");
    const place = `${before.length}:${(before.at(-1) as string).length + 1} (${this.#at})`;
    const list = [...expected].sort();
    const last = list.pop() as string;
    const wanted = list.length === 0 ? last : `${list.join(", ")} or ${last}`;
    throw new FilterFault(`${place}: no match found, expected: ${wanted}`);
  }
}

function not(part: Expression): Expression {
  return { kind: "not", part };
}

function unquoted(literal: string): string {
  if (literal.startsWith("`")) return literal.slice(1, -1);
  try {
    return JSON.parse(literal) as string;
  } catch {
    throw new FilterFault(`${literal} has an unknown escape; a string in backquotes needs none`);
  }
}
