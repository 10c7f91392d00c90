import { parseExpression } from "./parse-expression.ts";
import { ParseState } from "./parse-state.ts";
import { parseHeredoc, parseQuoted } from "./parse-template.ts";
import { Scanner } from "./scanner.ts";
import type { Source, Span } from "./source.ts";

/** A piece of text that the formatter may move but never changes. A string or heredoc is a single token. */
export interface FormatToken {
  readonly kind: string;
  readonly text: string;
}

export interface FormatLine {
  readonly tokens: readonly FormatToken[];
  /** The original line ending. It is kept, because heredocs keep theirs and a file should not get mixed endings. */
  readonly end: string;
}

/** Splits HCL source into lines of tokens, including comments. The source must be free of syntax errors. */
export function formatLines(source: Source): FormatLine[] {
  const reader = new LineReader(source);
  return reader.read();
}

class LineReader {
  readonly #source: Source;
  readonly #scanner: Scanner;
  readonly #lines: FormatLine[] = [];
  #tokens: FormatToken[] = [];
  #comments: Span[] = [];

  constructor(source: Source) {
    this.#source = source;
    this.#scanner = new Scanner(source.text, 0);
    this.#scanner.onComment = (start, end) => this.#comments.push({ start, end });
  }

  read(): FormatLine[] {
    const scanner = this.#scanner;
    do {
      scanner.advance();
      this.takeComments();
      if (scanner.kind === "newline") this.endLine(this.#source.slice(scanner));
      else if (scanner.kind !== "end") this.takeToken();
    } while (scanner.kind !== "end");
    if (this.#tokens.length > 0) this.endLine("\n");
    return this.#lines;
  }

  private endLine(end: string): void {
    this.#lines.push({ tokens: this.#tokens, end });
    this.#tokens = [];
  }

  private takeComments(): void {
    for (const span of this.#comments) this.#tokens.push({ kind: "comment", text: this.#source.slice(span) });
    this.#comments = [];
  }

  private takeToken(): void {
    const { kind, start } = this.#scanner;
    const isTemplate = kind === "quote" || kind === "heredoc";
    const end = isTemplate ? this.templateEnd(start) : this.#scanner.end;
    this.#tokens.push({ kind, text: this.#source.text.slice(start, end) });
    this.#scanner.end = end;
  }

  /** Finds the end of a string or heredoc. Only the parser can tell where it is. */
  private templateEnd(start: number): number {
    const state = new ParseState(this.#source, parseExpression, undefined, start);
    state.scanner.advance();
    const template = state.scanner.kind === "quote" ? parseQuoted(state) : parseHeredoc(state);
    return template?.end ?? this.#source.text.length;
  }
}
