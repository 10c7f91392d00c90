import { err, ExactNumber, ok, type Result } from "#core/base";
import {
  type Attribute,
  attributesOf,
  type BodyContext,
  type BodySchema,
  contentOf,
  type Diagnostic,
  diagnosticLine,
  Diagnostics,
  emptyScope,
  Evaluator,
  hasErrors,
  parseHcl1,
  type Plain,
  plainValue,
} from "#core/hcl";
import { Variable } from "#core/model";
import { decodeJson, encodeValue } from "#core/wire";

const schema: BodySchema = {
  attributes: new Set(["namespace", "path", "create_index", "modify_index", "create_time", "modify_time"]),
  blocks: new Map([["items", []]]),
};

export function readHclVariable(text: string, file: string): Result<Variable> {
  const parsed = parseHcl1(text, file);
  if (hasErrors(parsed.diagnostics)) return refused(parsed.diagnostics);
  const context: BodyContext = { source: parsed.source, diagnostics: new Diagnostics(parsed.source) };
  const { attributes, blocks } = contentOf(parsed.body, schema, context);
  const values = new Map(valuesOf(attributes.values(), context));
  const inBlocks = blocks.flatMap(({ body }) => valuesOf(attributesOf(body, context).values(), context));
  const problems = context.diagnostics.sorted();
  if (hasErrors(problems)) return refused(problems);
  const items = textsOf(inBlocks, file);
  if (!items.ok) return items;
  return decodeJson(Variable, {
    Namespace: values.get("namespace") ?? "",
    Path: values.get("path") ?? "",
    ModifyIndex: values.get("modify_index") ?? 0,
    Items: items.value,
  });
}

/** Turns diagnostics into a failure. The message does not quote source lines, because they may contain secrets. */
function refused(problems: readonly Diagnostic[]): Result<never> {
  return err("invalid", problems.map(diagnosticLine).join("\n"));
}

function valuesOf(attributes: Iterable<Attribute>, { source, diagnostics }: BodyContext): [string, Plain][] {
  const evaluator = new Evaluator(source, { diagnostics });
  return [...attributes].map(({ name, expression }) => [name, plainValue(evaluator.evaluate(expression, emptyScope))]);
}

function textsOf(items: readonly [string, unknown][], file: string): Result<Record<string, string>> {
  const wrong = items.find(([, value]) => !isScalar(value));
  if (wrong) return err("invalid", `${file}: item ${JSON.stringify(wrong[0])} must be a string, a number or a boolean`);
  return ok(
    Object.fromEntries(items.map(([key, value]) => [key, typeof value === "string" ? value : encodeValue(value)])),
  );
}

function isScalar(value: unknown): boolean {
  return typeof value !== "object" || value instanceof ExactNumber;
}
