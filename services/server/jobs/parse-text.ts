import { type Diagnostic, diagnosticLine } from "#core/hcl";
import { parseForApi, type ParseRequest } from "#core/jobspec";
import { Job } from "#core/model";
import { encodeJsonDraft, encodeValue } from "#core/wire";

/** The result of parsing the text of a job. Its fields are strings, because it is sent from one process to another. */
export interface ParseOutcome {
  /** The job as JSON. It is undefined if the job file was refused. */
  readonly job: string | undefined;
  /** The error text that Nomad's API would return, or empty if there is no error. */
  readonly message: string;
  /** All problems in Drover's own words, one per line. */
  readonly advice: string;
  /** All problems as a JSON list. */
  readonly diagnostics: string;
}

export function parseText(request: ParseRequest): ParseOutcome {
  const { job, message, diagnostics } = parseForApi(request);
  return {
    job: job === undefined ? undefined : encodeJsonDraft(Job, job),
    message,
    advice: diagnostics.map(diagnosticLine).join("\n"),
    diagnostics: diagnosticsJson(diagnostics),
  };
}

/**
 * Returns the outcome for a job file that takes too much time or memory. It has the form of an ordinary parse error.
 */
export function refusalOf(detail: string): ParseOutcome {
  const diagnostic: Diagnostic = { severity: "error", summary: "File too costly", detail };
  return {
    job: undefined,
    message: `Failed to parse job: <nil>: ${diagnosticLine(diagnostic)}`,
    advice: diagnosticLine(diagnostic),
    diagnostics: diagnosticsJson([diagnostic]),
  };
}

function diagnosticsJson(diagnostics: readonly Diagnostic[]): string {
  return encodeValue(
    diagnostics.map(({ severity, summary, detail, range, line, expected, suggestion }) => ({
      Severity: severity,
      Summary: summary,
      Detail: detail,
      File: range?.file,
      Start: range && { Line: range.start.line, Column: range.start.column, Offset: range.start.offset },
      End: range && { Line: range.end.line, Column: range.end.column, Offset: range.end.offset },
      SourceLine: line,
      Expected: expected,
      Suggestion: suggestion,
    })),
  );
}
