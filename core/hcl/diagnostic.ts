import { nearest } from "#core/base";
import { graphemes } from "./graphemes.ts";
import type { Range, Source, Span } from "./source.ts";

export type Severity = "error" | "warning";

/** A problem in HCL source. `summary` names the problem, `detail` explains it, and `range` says where it is. */
export interface Diagnostic {
  readonly severity: Severity;
  readonly summary: string;
  readonly detail: string;
  /** The range is missing if the problem has no location in a file, such as a wrong value from the command line. */
  readonly range?: Range;
  /** Holds the text of the line where the range begins. */
  readonly line?: string;
  /** Lists what would be correct in this place, if that is known. */
  readonly expected?: readonly string[];
  /** Holds the known name that is most similar to the one that was written. */
  readonly suggestion?: string;
  /** Holds the wording of Nomad if it differs from Drover's, because scripts may search for it. */
  readonly compatible?: CompatibleText;
}

export interface CompatibleText {
  /** The text has the form `summary; detail`. */
  readonly text: string;
  /** This prefix is printed instead of the range. An example is `<nil>: `. */
  readonly place?: string;
}

export interface DiagnosticExtra {
  readonly severity?: Severity;
  readonly expected?: readonly string[];
  /** The unknown name that was written. The most similar name in `expected` becomes the suggestion. */
  readonly unknown?: string;
  /** Holds Nomad's wording in the form `summary; detail`. */
  readonly compatible?: string;
}

/** The maximum number of problems per source. Further ones are dropped, because nobody would read them. */
export const DIAGNOSTICS_MAX = 100;

/** Collects the problems of one source. */
export class Diagnostics {
  readonly source: Source;
  readonly list: Diagnostic[] = [];

  constructor(source: Source) {
    this.source = source;
  }

  add(span: Span, summary: string, detail: string, extra: DiagnosticExtra = {}): void {
    if (this.list.length >= DIAGNOSTICS_MAX) return;
    const range = this.source.range(span);
    const suggestion = extra.unknown === undefined ? undefined : nearest(extra.unknown, extra.expected ?? []);
    this.list.push({
      severity: extra.severity ?? "error",
      summary,
      detail,
      range,
      line: this.source.line(range.start.line),
      ...(extra.expected === undefined ? {} : { expected: extra.expected }),
      ...(suggestion === undefined ? {} : { suggestion }),
      ...(extra.compatible === undefined ? {} : { compatible: { text: extra.compatible } }),
    });
  }

  get hasErrors(): boolean {
    return hasErrors(this.list);
  }

  /** Returns the problems in source order. Problems without a location come first. */
  sorted(): Diagnostic[] {
    return this.list.toSorted((a, b) => (a.range?.start.offset ?? -1) - (b.range?.start.offset ?? -1));
  }
}

export function hasErrors(diagnostics: readonly Diagnostic[]): boolean {
  return diagnostics.some((diagnostic) => diagnostic.severity === "error");
}

/** Formats a problem as one line: `file:line,column-column: Summary; detail`. */
export function diagnosticLine(diagnostic: Diagnostic): string {
  return `${placeText(diagnostic)}${ownText(diagnostic)}`;
}

/** Formats a problem as one line in Nomad's wording, if that is known. */
export function compatibleLine(diagnostic: Diagnostic): string {
  const { compatible, range } = diagnostic;
  const place = compatible?.place ?? (range === undefined ? "<nil>: " : placeText(diagnostic));
  return `${place}${compatible?.text ?? ownText(diagnostic)}`;
}

function ownText(diagnostic: Diagnostic): string {
  return `${diagnostic.summary}; ${diagnostic.detail}${suggestionText(diagnostic)}`;
}

function placeText({ range }: Diagnostic): string {
  if (range === undefined) return "";
  const { file, start, end } = range;
  const last = start.line === end.line ? `${end.column}` : `${end.line},${end.column}`;
  return `${file}:${start.line},${start.column}-${last}: `;
}

function suggestionText({ suggestion }: Diagnostic): string {
  return suggestion === undefined ? "" : ` Did you mean "${suggestion}"?`;
}

/**
 * Formats a problem for the terminal. It shows the location, the source line with the range underlined, the
 * explanation, and what was expected. Control characters in the source appear as spaces.
 */
export function renderDiagnostic(diagnostic: Diagnostic): string {
  const title = diagnostic.severity === "error" ? "Error" : "Warning";
  const lines = [`${title}: ${diagnostic.summary}`, ""];
  if (diagnostic.range !== undefined) lines.push(...renderPlace(diagnostic.range, diagnostic.line ?? ""), "");
  lines.push(`${diagnostic.detail}${suggestionText(diagnostic)}`);
  if (diagnostic.suggestion === undefined && diagnostic.expected !== undefined && diagnostic.expected.length > 0)
    lines.push(`Expected ${oneOf(diagnostic.expected)}.`);
  return `${lines.join("\n")}\n`;
}

/** At most this many columns of a line are shown. If the line is longer, the part around the error is shown. */
const LINE_SHOWN_MAX = 160;
const SHOWN_BEFORE = 40;

function renderPlace(range: Range, line: string): string[] {
  const number = String(range.start.line);
  const gutter = " ".repeat(number.length);
  const characters = graphemes(line);
  const from = Math.min(range.start.column - 1, characters.length);
  const until = range.end.line === range.start.line ? range.end.column - 1 : characters.length;
  const skip = from > LINE_SHOWN_MAX - SHOWN_BEFORE / 2 ? from - SHOWN_BEFORE : 0;
  const end = skip + LINE_SHOWN_MAX;
  const shown = printable(characters.slice(skip, end).join(""));
  const marked = characters.slice(from, Math.min(until, end));
  return [
    `  on ${range.file} line ${number}, column ${range.start.column}:`,
    `  ${number} | ${shown}`,
    `  ${gutter} | ${" ".repeat(width(characters.slice(skip, from)))}${"^".repeat(Math.max(1, width(marked)))}`,
  ];
}

/** Replaces control characters by spaces, because a terminal would act on them. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, " ");
}

const wide =
  /^[\p{Emoji_Presentation}\p{Script=Han}\p{Script=Hangul}\p{Script=Hiragana}\p{Script=Katakana}\uff01-\uff60]/u;

/** Counts the columns that characters take in a terminal. East Asian letters and emoji take two. */
function width(characters: readonly string[]): number {
  return characters.length + characters.filter((character) => character > "\u007f" && wide.test(character)).length;
}

const LISTED_MAX = 12;

/** Lists the expected names without duplicates, which occur when an argument and a block have the same name. */
function oneOf(expected: readonly string[]): string {
  const names = [...new Set(expected)];
  if (names.length === 1) return names[0] as string;
  const shown = names.slice(0, LISTED_MAX);
  const rest = names.length - shown.length;
  return `one of ${shown.join(", ")}${rest > 0 ? ` or ${rest} more` : ""}`;
}
