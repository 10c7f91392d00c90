import { err, ok, type Result } from "#core/base";
import { QueryCache } from "../data/query-cache.ts";
import { Program } from "../evaluation/program.ts";
import { defaultLimits, type Limits } from "../session/limits.ts";
import { failureOfFault, TemplateFault } from "../syntax/fault.ts";
import { type Delimiters, defaultDelimiters } from "../syntax/lexer.ts";
import { parseTree } from "../syntax/parser.ts";
import { functionNames, functionTable } from "./function-table.ts";
import type { ParsedTemplate } from "./template.ts";

/** Parses a template in the language of Go's text/template. If this fails, the failure includes the location. */
export function parseTemplate(
  source: string,
  options: { readonly file?: string; readonly delimiters?: Delimiters; readonly limits?: Limits } = {},
): Result<ParsedTemplate> {
  const { file = "(dynamic)", delimiters = defaultDelimiters, limits = defaultLimits } = options;
  if (source.length > limits.sourceMax)
    return err("too_large", `${file}: parse: the template is longer than ${limits.sourceMax} characters`);
  try {
    const program = new Program(parseTree(source, delimiters, functionNames), functionTable);
    return ok({ file, source, queries: new QueryCache(), run: (session) => program.run(session, undefined) });
  } catch (error) {
    if (error instanceof TemplateFault) return { ok: false, failure: failureOfFault(error, source, file) };
    throw error;
  }
}
