import type { Failure, Place } from "#core/base";
import { functionNames, functionTable } from "../dialects/function-table.ts";
import { handlebarsFaults } from "../dialects/handlebars-check.ts";
import { checkTree } from "../evaluation/check-tree.ts";
import type { Dialect } from "../evaluation/function.ts";
import { defaultLimits } from "../session/limits.ts";
import { failureOfFault, placeOf, type TemplateFault } from "../syntax/fault.ts";
import { type Delimiters, defaultDelimiters } from "../syntax/lexer.ts";
import { parseAll } from "../syntax/parser.ts";

/** An error in a template, with the range of the source to mark. */
export interface TemplateProblem {
  readonly message: string;
  readonly place: Place;
  /** The length of the range on its line, in UTF-16 units. */
  readonly length: number;
  readonly hint: string | undefined;
}

/** Finds the errors that can be detected without data, sorted by place. */
export function checkTemplate(
  source: string,
  options: { readonly file: string; readonly dialect: Dialect; readonly delimiters?: Delimiters },
): readonly TemplateProblem[] {
  const { file, dialect, delimiters = defaultDelimiters } = options;
  const limit = dialect === "handlebars" ? defaultLimits.handlebarsSourceMax : defaultLimits.sourceMax;
  if (source.length > limit) {
    const message = `${file}: parse: the template is longer than ${limit} characters`;
    return [{ message, place: { file, line: 1, column: 1 }, length: 1, hint: undefined }];
  }
  const faults = dialect === "handlebars" ? handlebarsFaults(source, file) : goFaults(source, delimiters);
  return faults
    .toSorted((left, right) => left.position - right.position)
    .map((fault) => problemAt(failureOfFault(fault, source, file), source, fault.length));
}

function goFaults(source: string, delimiters: Delimiters): readonly TemplateFault[] {
  const { tree, faults } = parseAll(source, delimiters, functionNames);
  return [...faults, ...checkTree(tree, functionTable)];
}

/** Converts a failure to a problem. Returns undefined if the failure does not name a place. */
export function problemOf(failure: Failure, source: string): TemplateProblem | undefined {
  return failure.place === undefined ? undefined : problemAt(failure, source);
}

/** Creates a problem at an index into the source. */
export function problemAtPosition(
  source: string,
  file: string,
  position: number,
  message: string,
  hint: string | undefined,
): TemplateProblem {
  const { line, column } = placeOf(source, position);
  return problemAt({ code: "invalid", message, hint, place: { file, line, column: column + 1 } }, source);
}

const wordAt =
  /"(?:[^"\\\n]|\\.)*"|`[^`\n]*`|'(?:[^'\\\n]|\\.)*'|[$.]?[\p{L}\p{Nd}_]+(?:\.[\p{L}\p{Nd}_]+)*|\{\{-?|-?\}\}/uy;

function problemAt({ message, place, hint }: Failure, source: string, length?: number): TemplateProblem {
  const { file, line, column } = place ?? { file: "", line: 1, column: 1 };
  const text = source.split("\n")[line - 1] ?? "";
  const start = unitOfByte(text, column - 1);
  wordAt.lastIndex = start;
  const shown = length ?? wordAt.exec(text)?.[0].length ?? 1;
  const clamped = Math.max(1, Math.min(shown, text.length - start));
  return { message, place: { file, line, column: start + 1 }, length: clamped, hint };
}

/** Converts a byte offset in a line to a UTF-16 index. Template errors count columns in bytes, as Go does. */
function unitOfByte(line: string, byte: number): number {
  let bytes = 0;
  let at = 0;
  while (at < line.length && bytes < byte) {
    const code = line.codePointAt(at) as number;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4;
    at += code > 0xffff ? 2 : 1;
  }
  return at;
}
