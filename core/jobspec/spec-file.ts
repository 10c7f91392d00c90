import { err, ok, type Result } from "#core/base";
import { Diagnostics, emptyScope, Evaluator, hasErrors, parseHcl1, renderDiagnostic } from "#core/hcl";
import { storedForm, type Struct } from "#core/schema";
import type { BlockSpec } from "./block.ts";
import { decodeBlock } from "./decode.ts";

/** Reads a file in HCL 1 whose top level is described by `spec`. The failure lists all problems of the file. */
export function parseSpecFile<T>(noun: Struct<T>, spec: BlockSpec, text: string, file: string): Result<T> {
  const { body, source, diagnostics: syntax } = parseHcl1(text, file);
  if (hasErrors(syntax)) return err("invalid", syntax.map(renderDiagnostic).join("\n"));
  const diagnostics = new Diagnostics(source);
  const span = { start: 0, end: 0 };
  const root = { type: noun.name, typeSpan: span, labels: [], body, scope: emptyScope, span };
  const draft = decodeBlock(spec, root, new Evaluator(source, { diagnostics, keepsUnknownReferences: true }), []);
  if (diagnostics.hasErrors) return err("invalid", diagnostics.sorted().map(renderDiagnostic).join("\n"));
  return ok(storedForm(noun, draft as never));
}
