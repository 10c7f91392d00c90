import type { Body } from "./ast.ts";
import { type Diagnostic, Diagnostics } from "./diagnostic.ts";
import { readHcl1 } from "./hcl1.ts";
import { parseJsonBody } from "./json.ts";
import { limits } from "./limits.ts";
import { parseExpression } from "./parse-expression.ts";
import { ParseState } from "./parse-state.ts";
import { parseItems } from "./parser.ts";
import { Source } from "./source.ts";

export interface ParsedFile {
  /** Holds everything that could be read. It is complete if there are no errors. */
  readonly body: Body;
  readonly source: Source;
  readonly diagnostics: readonly Diagnostic[];
}

/**
 * Parses a file. If it starts with `{`, apart from white space, it is read as JSON. All syntax errors are reported
 * together, and the body holds everything that could be parsed.
 */
export function parseHcl(text: string, file: string): ParsedFile {
  return parseWith(parseFile, text, file);
}

/**
 * Parses a file in the older HCL 1 or its JSON form, which all files other than job files use. Arguments and blocks
 * cannot be told apart without a schema, so read the body with `contentOf` or `attributesOf`.
 */
export function parseHcl1(text: string, file: string): ParsedFile {
  const parsed = parseWith(parseHcl1File, text, file);
  return parsed.body.kind === "json" ? { ...parsed, body: { ...parsed.body, isHcl1: true } } : parsed;
}

function parseHcl1File(source: Source, diagnostics: Diagnostics): Body {
  const root = readHcl1(diagnostics);
  return { kind: "json", objects: root === undefined ? [] : [root], start: 0, end: source.text.length };
}

function parseWith(parseNative: typeof parseFile, text: string, file: string): ParsedFile {
  const source = new Source(file, text.startsWith("\ufeff") ? text.slice(1) : text);
  const diagnostics = new Diagnostics(source);
  if (text.length > limits.textLength) {
    diagnostics.add({ start: 0, end: 0 }, "File too large", `A file may have at most ${limits.textLength} characters.`);
    return { body: emptyBody, source, diagnostics: diagnostics.list };
  }
  const body = /^\s*\{/.test(source.text) ? parseJsonBody(source, diagnostics) : parseNative(source, diagnostics);
  return { body, source, diagnostics: diagnostics.sorted() };
}

const emptyBody: Body = { kind: "native", start: 0, end: 0, attributes: [], blocks: [] };

function parseFile(source: Source, diagnostics: Diagnostics): Body {
  const state = new ParseState(source, parseExpression, diagnostics);
  const { scanner } = state;
  scanner.advance();
  let body = parseItems(state, 0);
  while (scanner.kind === "}") {
    state.fault("Argument or block definition required", `There is no open block that this "}" could close.`);
    scanner.advance();
    const more = parseItems(state, 0);
    body = {
      ...more,
      attributes: [...body.attributes, ...more.attributes],
      blocks: [...body.blocks, ...more.blocks],
    };
  }
  if (scanner.isExhausted) return refuseSize(diagnostics);
  reportUnclosed(state);
  return body;
}

/**
 * Reports that the file has too many tokens. It drops the other diagnostics, because the file was read only in part.
 */
function refuseSize(diagnostics: Diagnostics): Body {
  diagnostics.list.length = 0;
  const detail = `A file may have at most ${limits.tokens} names, values, operators and brackets.`;
  diagnostics.add({ start: 0, end: 0 }, "File too large", detail);
  return emptyBody;
}

const COMPATIBLE_UNCLOSED =
  "Unclosed configuration block; There is no closing brace for this block before the end of the file. This may be caused by incorrect brace nesting elsewhere in this file.";

/**
 * Reports an unclosed comment or block. A block is not reported if an unclosed comment or string has swallowed its
 * closing brace.
 */
function reportUnclosed(state: ParseState): void {
  const start = state.scanner.unclosedComment;
  if (start !== undefined)
    state.fault("Unclosed comment", `The comment that begins here has no closing "*/".`, { start, end: start + 2 });
  else if (state.unclosedBlock !== undefined && !state.unclosedText)
    state.fault(
      "Unclosed configuration block",
      "The block that begins here has no closing brace before the end of the file. A brace may be missing further in.",
      state.unclosedBlock,
      COMPATIBLE_UNCLOSED,
    );
}
