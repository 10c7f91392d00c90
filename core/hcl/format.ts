import { type Diagnostic, hasErrors } from "./diagnostic.ts";
import { type FormatLine, type FormatToken, formatLines } from "./format-lines.ts";
import { countGraphemes } from "./graphemes.ts";
import { parseHcl } from "./parse.ts";

export interface Formatted {
  /** The text is missing if the source has syntax errors. */
  readonly text?: string;
  readonly diagnostics: readonly Diagnostic[];
}

/**
 * Formats HCL source. Each level is indented by two columns, tokens are separated by one space, and the equals signs
 * and trailing comments of neighbouring lines are aligned. Comments, blank lines, strings and heredocs stay as they
 * are. Formatting is idempotent. JSON is left as it is.
 */
export function formatHcl(text: string, file: string): Formatted {
  const { source, diagnostics, body } = parseHcl(text, file);
  if (hasErrors(diagnostics)) return { diagnostics };
  if (body.kind === "json") return { text, diagnostics };
  const lines = indented(formatLines(source));
  return { text: joined(alignComments(alignEquals(lines))), diagnostics };
}

interface LaidLine {
  readonly indent: number;
  /** Holds the text before the equals sign, or the whole line if it has none. */
  readonly head: string;
  /** Holds the text from the equals sign on, or nothing if there is none. */
  readonly tail: string;
  readonly comment: string;
  readonly end: string;
}

const openers = new Set(["{", "[", "("]);
const closers = new Set(["}", "]", ")"]);
const INDENT = 2;

/**
 * Computes the indentation of each line. A line that opens brackets indents the following lines by one level, however
 * many brackets it opens. A line that closes more brackets than it opens is itself moved back, as in `nomad fmt`.
 */
function indented(lines: readonly FormatLine[]): LaidLine[] {
  // Each level remembers how many brackets were open before it began.
  const levels: number[] = [];
  let depth = 0;
  return lines.map((line) => {
    const change = bracketBalance(line.tokens);
    while ((levels.at(-1) ?? -Infinity) >= depth + change) levels.pop();
    const laid = layLine(line, levels.length);
    if (change > 0) levels.push(depth);
    depth += change;
    return laid;
  });
}

function bracketBalance(tokens: readonly FormatToken[]): number {
  return tokens.reduce((sum, { kind }) => sum + Number(openers.has(kind)) - Number(closers.has(kind)), 0);
}

function layLine({ tokens, end }: FormatLine, level: number): LaidLine {
  const last = tokens.at(-1);
  const hasComment = last?.kind === "comment" && !last.text.startsWith("/*") && tokens.length > 1;
  const code = hasComment ? tokens.slice(0, -1) : tokens;
  const at = equalsAt(code);
  const head = at === -1 ? code : code.slice(0, at);
  return {
    indent: level * INDENT,
    head: spaced(head),
    tail: at === -1 ? "" : spaced(code.slice(at)),
    comment: hasComment ? last.text : "",
    end,
  };
}

/** Finds the equals sign to align. There is none if the brackets after it do not match within the line. */
function equalsAt(tokens: readonly FormatToken[]): number {
  const at = tokens.findIndex(({ kind }) => kind === "=");
  return at > 0 && bracketBalance(tokens.slice(at)) === 0 ? at : -1;
}

function spaced(tokens: readonly FormatToken[]): string {
  let text = "";
  let isUnary = false;
  for (const [index, token] of tokens.entries()) {
    const before = tokens[index - 1];
    if (before !== undefined && needsSpace(before, token, isUnary, tokens[index + 1])) text += " ";
    else if (wouldBecomeFraction(tokens, index)) text += " ";
    isUnary = (token.kind === "-" || token.kind === "!") && (before === undefined || !endsOperand(before));
    text += token.text;
  }
  return text;
}

/** Whether a space must be kept, as in `12. 50`, which indexes the number 12. Without it, the code would mean 12.50. */
function wouldBecomeFraction(tokens: readonly FormatToken[], index: number): boolean {
  const kinds = [3, 2, 1, 0].map((back) => tokens[index - back]?.kind);
  return kinds[3] === "number" && kinds[2] === "." && kinds[1] === "number" && kinds[0] !== ".";
}

const keywords = new Set(["for", "in", "if"]);

/** Says whether a token can end a value, so that an operator may follow. */
function endsOperand({ kind, text }: FormatToken): boolean {
  if (kind === "identifier") return !keywords.has(text);
  return kind === "number" || kind === "quote" || kind === "heredoc" || kind === ")" || kind === "]" || kind === "}";
}

function needsSpace(
  before: FormatToken,
  token: FormatToken,
  isUnary: boolean,
  after: FormatToken | undefined,
): boolean {
  if (before.kind === ",") return true;
  if (isUnary || before.kind === "." || before.kind === "(" || before.kind === "[") return false;
  switch (token.kind) {
    case ",":
    case ")":
    case "]":
    case "...":
      return false;
    case ".":
      return false;
    case "(":
      return before.kind !== "identifier" || keywords.has(before.text);
    case "[":
      return !endsOperand(before);
    case "*":
      // Splats such as `[*]` and `.*` were handled above, so this is a multiplication.
      return after?.kind !== undefined;
    case "}":
      return before.kind !== "{";
    default:
      return true;
  }
}

/** Aligns the equals signs of neighbouring lines. */
function alignEquals(lines: readonly LaidLine[]): LaidLine[] {
  return inGroups(
    lines,
    (line) => line.tail !== "",
    (group) => {
      const width = Math.max(...group.map(widthOf));
      return group.map((line) => ({
        ...line,
        head: `${line.head}${" ".repeat(width - widthOf(line))} ${line.tail}`,
        tail: "",
      }));
    },
  );
}

/** Aligns the trailing comments of neighbouring lines. */
function alignComments(lines: readonly LaidLine[]): LaidLine[] {
  return inGroups(
    lines,
    (line) => line.comment !== "",
    (group) => {
      const width = Math.max(...group.map(widthOf));
      return group.map((line) => ({
        ...line,
        head: `${line.head}${" ".repeat(width - widthOf(line))} ${line.comment}`,
        comment: "",
      }));
    },
  );
}

function widthOf({ indent, head }: LaidLine): number {
  return indent + countGraphemes(head.slice(head.lastIndexOf("\n") + 1));
}

/** Finds groups of neighbouring lines that qualify, and applies `lay` to each group. */
function inGroups(
  lines: readonly LaidLine[],
  qualifies: (line: LaidLine) => boolean,
  lay: (group: readonly LaidLine[]) => readonly LaidLine[],
): LaidLine[] {
  const result: LaidLine[] = [];
  let group: LaidLine[] = [];
  const flush = (): void => {
    if (group.length > 0) result.push(...lay(group));
    group = [];
  };
  for (const line of lines) {
    if (!qualifies(line)) flush();
    if (qualifies(line)) group.push(line);
    else result.push(line);
  }
  flush();
  return result;
}

/** Joins the lines without the blank lines at the beginning and the end. */
function joined(lines: readonly LaidLine[]): string {
  const isBlank = (line: LaidLine | undefined): boolean => line !== undefined && line.head === "";
  let [first, last] = [0, lines.length];
  while (isBlank(lines[first])) first += 1;
  while (last > first && isBlank(lines[last - 1])) last -= 1;
  const shown = lines.slice(first, last);
  return shown.map(({ indent, head, end }) => (head === "" ? end : `${" ".repeat(indent)}${head}${end}`)).join("");
}
