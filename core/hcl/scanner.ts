import { limits } from "./limits.ts";

/** The kinds of tokens. The kind of an operator or punctuation mark is its text. */
export type TokenKind =
  | "identifier"
  | "number"
  | "quote"
  | "heredoc"
  | "newline"
  | "end"
  | "invalid"
  | "{"
  | "}"
  | "["
  | "]"
  | "("
  | ")"
  | ","
  | "."
  | "..."
  | "="
  | "=>"
  | ":"
  | "?"
  | "~}"
  | "+"
  | "-"
  | "*"
  | "/"
  | "%"
  | "=="
  | "!="
  | "<"
  | "<="
  | ">"
  | ">="
  | "&&"
  | "||"
  | "!";

const identifierStart = /^[\p{ID_Start}_]$/u;
const identifierRest = /[\p{ID_Continue}-]*/uy;
const numberText = /\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const heredocStart = /<<-?[\p{ID_Start}_][\p{ID_Continue}-]*\r?\n/uy;
const twoCharacters = new Set(["=>", "==", "!=", "<=", ">=", "&&", "||", "~}"]);
const oneCharacter = new Set("{}[](),.=:?+-*/%<>!");

/**
 * Classifies ASCII characters, which make up almost all input. 1 begins an identifier, 2 is a digit, 3 is a space or
 * tab, 4 is a hyphen, and 0 is anything else.
 */
const asciiClass = Uint8Array.from({ length: 128 }, (_, code) => {
  const character = String.fromCharCode(code);
  if (/[A-Za-z_]/.test(character)) return 1;
  if (/[0-9]/.test(character)) return 2;
  if (character === " " || character === "\t") return 3;
  if (character === "-") return 4;
  return 0;
});

/**
 * Reads one token at a time. Templates are not tokens. At a quote or heredoc, the parser reads the template itself and
 * then calls `resume`, so the scanner needs no modes.
 */
export class Scanner {
  readonly text: string;
  kind: TokenKind = "newline";
  start = 0;
  end = 0;
  /** The offset at which the previous token ends. */
  previousEnd = 0;
  /** Counts the open parentheses and brackets, in which line breaks have no meaning. */
  #newlinesIgnored = 0;
  /** The formatter sets this callback to receive the offsets of every comment. */
  onComment: ((start: number, end: number) => void) | undefined;
  unclosedComment: number | undefined;
  /** The number of tokens read so far. Beyond `limits.tokens`, the scanner returns only `end` tokens. */
  tokens = 0;

  constructor(text: string, offset: number) {
    this.text = text;
    this.end = offset;
    this.previousEnd = offset;
  }

  /** Enters a region in which line breaks count as spaces. If the current token is a line break, it is skipped. */
  ignoreNewlines(): void {
    this.#newlinesIgnored += 1;
    if (this.kind === "newline") this.advance();
  }

  /** Leaves the innermost region in which line breaks count as spaces. This takes effect from the next token on. */
  heedNewlines(): void {
    this.#newlinesIgnored -= 1;
  }

  get newlinesIgnored(): number {
    return this.#newlinesIgnored;
  }

  /** Sets the number of open regions that ignore line breaks, and returns the old number for the caller to restore. */
  withNewlines(ignored: number): number {
    const before = this.#newlinesIgnored;
    this.#newlinesIgnored = ignored;
    return before;
  }

  /** Continues after a template that the parser has read. */
  resume(offset: number): void {
    this.end = offset;
    this.advance();
  }

  get isExhausted(): boolean {
    return this.tokens > limits.tokens;
  }

  advance(): void {
    this.previousEnd = this.end;
    this.tokens += 1;
    if (this.isExhausted) {
      this.start = this.end;
      this.kind = "end";
      return;
    }
    let at = this.skipBlanks(this.end);
    while (this.#newlinesIgnored > 0 && this.isNewline(at)) at = this.skipBlanks(at + 1);
    this.start = at;
    this.scanToken(at);
  }

  private isNewline(at: number): boolean {
    const code = this.text.charCodeAt(at);
    return code === 10 || (code === 13 && this.text.charCodeAt(at + 1) === 10);
  }

  /** Skips spaces and comments. The line break after a line comment is not skipped. */
  private skipBlanks(from: number): number {
    let at = from;
    for (;;) {
      const code = this.text.charCodeAt(at);
      if (code === 32 || code === 9) at += 1;
      else if (code === 13 && this.#newlinesIgnored > 0) at += 1;
      else if (code === 35) at = this.skipLineComment(at);
      else if (code === 47 && this.text.charCodeAt(at + 1) === 47) at = this.skipLineComment(at);
      else if (code === 47 && this.text.charCodeAt(at + 1) === 42) at = this.skipBlockComment(at);
      else return at;
    }
  }

  private skipLineComment(at: number): number {
    const found = this.text.indexOf("\n", at);
    let end = found === -1 ? this.text.length : found;
    if (found !== -1 && this.text.charCodeAt(end - 1) === 13) end -= 1;
    this.onComment?.(at, end);
    return end;
  }

  private skipBlockComment(at: number): number {
    const found = this.text.indexOf("*/", at + 2);
    const end = found === -1 ? this.text.length : found + 2;
    if (found === -1) this.unclosedComment ??= at;
    this.onComment?.(at, end);
    return end;
  }

  private scanToken(at: number): void {
    const { text } = this;
    const code = text.charCodeAt(at);
    if (Number.isNaN(code)) return this.token("end", at);
    const kind = code < 128 ? (asciiClass[code] as number) : 0;
    if (kind === 1) return this.token("identifier", this.identifierEnd(at));
    if (kind === 2) return this.scanNumber(at);
    if (code === 34) return this.token("quote", at + 1);
    if (code === 10) return this.token("newline", at + 1);
    if (code === 13 && text.charCodeAt(at + 1) === 10) return this.token("newline", at + 2);
    if (code >= 128) return this.scanUnicode(at);
    return this.scanPunctuation(at);
  }

  private identifierEnd(at: number): number {
    let end = at + 1;
    for (;;) {
      const code = this.text.charCodeAt(end);
      if (code >= 128) {
        identifierRest.lastIndex = end;
        identifierRest.test(this.text);
        return identifierRest.lastIndex;
      }
      const kind = asciiClass[code];
      if (kind !== 1 && kind !== 2 && kind !== 4) return end;
      end += 1;
    }
  }

  private scanNumber(at: number): void {
    numberText.lastIndex = at;
    numberText.test(this.text);
    this.token("number", numberText.lastIndex);
  }

  private scanUnicode(at: number): void {
    const character = String.fromCodePoint(this.text.codePointAt(at) as number);
    if (!identifierStart.test(character)) return this.token("invalid", at + character.length);
    identifierRest.lastIndex = at;
    identifierRest.test(this.text);
    this.token("identifier", identifierRest.lastIndex);
  }

  private scanPunctuation(at: number): void {
    const { text } = this;
    if (text.startsWith("...", at)) return this.token("...", at + 3);
    if (text.startsWith("<<", at)) {
      heredocStart.lastIndex = at;
      if (heredocStart.test(text)) return this.token("heredoc", heredocStart.lastIndex);
    }
    const pair = text.slice(at, at + 2);
    if (twoCharacters.has(pair)) return this.token(pair as TokenKind, at + 2);
    const single = pair[0] as string;
    this.token(oneCharacter.has(single) ? (single as TokenKind) : "invalid", at + 1);
  }

  private token(kind: TokenKind, end: number): void {
    this.kind = kind;
    this.end = end;
  }
}
