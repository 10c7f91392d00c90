import type { Failure } from "#core/base";
import { renderDiagnostic } from "#core/hcl";
import { problemOf, type TemplateProblem } from "#core/template";

/** Formats a problem for the terminal: the message, the place, the line with the wrong part marked, and a hint. */
export function explainProblem(
  { message, place, length, hint }: TemplateProblem,
  source: string,
  severity: "error" | "warning" = "error",
): string {
  const start = { line: place.line, column: place.column, offset: 0 };
  const end = { ...start, column: place.column + length };
  return (
    renderDiagnostic({
      severity,
      summary: message,
      detail: hint === undefined ? "" : `hint: ${hint}`,
      range: { file: place.file, start, end },
      line: source.split("\n")[place.line - 1] ?? "",
    }).trimEnd() + "\n"
  );
}

export function explain(failure: Failure, source: string): string {
  const problem = problemOf(failure, source);
  if (problem !== undefined) return explainProblem(problem, source);
  return `Error: ${failure.message}\n${failure.hint === undefined ? "" : `hint: ${failure.hint}\n`}`;
}
