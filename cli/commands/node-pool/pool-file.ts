import { err, ok, type Result } from "#core/base";
import {
  type Attribute,
  attributesOf,
  type Block,
  type Body,
  type BodyContext,
  type BodySchema,
  contentOf,
  type Diagnostic,
  Diagnostics,
  emptyScope,
  Evaluator,
  hasErrors,
  parseHcl1,
  type Plain,
  plainValue,
  renderDiagnostic,
} from "#core/hcl";
import { parseDuration } from "#core/values";

const fileSchema: BodySchema = { attributes: new Set(), blocks: new Map([["node_pool", ["name"]]]) };
const poolSchema: BodySchema = {
  attributes: new Set(["description", "node_identity_ttl"]),
  blocks: new Map([
    ["meta", []],
    ["scheduler_config", []],
  ]),
};

/** Parses a node pool file and returns the pool in the API's format. A failure lists all problems in the file. */
export function readPool(text: string, file: string): Result<object> {
  const parsed = parseHcl1(text, file);
  if (hasErrors(parsed.diagnostics)) return refused(parsed.diagnostics);
  const context: BodyContext = { source: parsed.source, diagnostics: new Diagnostics(parsed.source) };
  const { blocks } = contentOf(parsed.body, fileSchema, context);
  const [block] = blocks;
  const pool = block && poolOf(block, context);
  const problems = context.diagnostics.sorted();
  if (hasErrors(problems)) return refused(problems);
  if (pool === undefined || blocks.length > 1)
    return err("invalid", `${file} must contain exactly one node_pool block, and has ${blocks.length}`, {
      hint: "`drover node pool init` writes an example",
    });
  return pool;
}

function refused(problems: readonly Diagnostic[]): Result<never> {
  return err("invalid", problems.map(renderDiagnostic).join("\n"));
}

function poolOf({ labels, body }: Block, context: BodyContext): Result<object> {
  const { attributes, blocks } = contentOf(body, poolSchema, context);
  const values = valuesOf(attributes.values(), context);
  const metaBlock = blocks.find(({ type }) => type === "meta");
  const settings = blocks.find(({ type }) => type === "scheduler_config");
  const meta = metaBlock ? bodyValues(metaBlock.body, context) : new Map<string, Plain>();
  const lifetime = parseDuration(textOf(values.get("node_identity_ttl")) || "0");
  if (typeof lifetime === "string") return err("invalid", `node_identity_ttl: ${lifetime}`);
  return ok({
    Name: labels[0]?.value ?? "",
    Description: textOf(values.get("description")),
    Meta: meta.size === 0 ? null : Object.fromEntries([...meta].map(([name, value]) => [name, textOf(value)])),
    NodeIdentityTTL: lifetime,
    SchedulerConfiguration: settings ? schedulerConfiguration(bodyValues(settings.body, context)) : null,
  });
}

function schedulerConfiguration(values: ReadonlyMap<string, Plain>): object {
  return {
    SchedulerAlgorithm: textOf(values.get("scheduler_algorithm")),
    MemoryOversubscriptionEnabled: values.get("memory_oversubscription_enabled") ?? null,
  };
}

function bodyValues(body: Body, context: BodyContext): ReadonlyMap<string, Plain> {
  return valuesOf(attributesOf(body, context).values(), context);
}

function valuesOf(attributes: Iterable<Attribute>, { source, diagnostics }: BodyContext): ReadonlyMap<string, Plain> {
  const evaluator = new Evaluator(source, { diagnostics });
  return new Map(
    [...attributes].map(({ name, expression }) => [name, plainValue(evaluator.evaluate(expression, emptyScope))]),
  );
}

function textOf(value: Plain | undefined): string {
  if (value === undefined || value === null) return "";
  return typeof value === "string" ? value : JSON.stringify(value);
}
