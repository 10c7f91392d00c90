import { objectOf } from "#core/base";
import {
  type Attribute,
  attributesOf,
  type Block,
  type Body,
  type Evaluator,
  type Plain,
  plainValue,
  type Scope,
} from "#core/hcl";

/**
 * Reads a body that has no schema, such as the configuration of a driver. A block becomes a list of maps, and each
 * label adds a level. An object that is written as an argument becomes a list with one item, so that `labels = {…}`
 * means the same as `labels {…}`.
 */
export function decodeFree(body: Body, scope: Scope, evaluator: Evaluator): Readonly<Record<string, Plain>> {
  const found = new Map<string, Plain>();
  const attributes = body.kind === "json" ? attributesOf(body, evaluator) : attributesOnly(body);
  for (const [name, { expression }] of attributes) {
    const value = evaluator.evaluate(expression, scope);
    if (value.kind === "null" || value.kind === "unknown") continue;
    evaluator.budget.walk(value);
    const plain = plainValue(value);
    if (hasInfinity(plain))
      evaluator.fault(expression, "Number too large", "A number in a job must be between -1.79e308 and 1.79e308.");
    found.set(name, body.kind === "native" && expression.kind === "object" ? [plain] : plain);
  }
  if (body.kind === "native")
    for (const block of body.blocks) append(found, block.type, labelled(block, scope, evaluator));
  return objectOf(found);
}

/** Whether a value contains an infinite number, which is what an HCL number too large for a 64-bit float becomes. */
function hasInfinity(value: unknown): boolean {
  if (typeof value === "number") return !Number.isFinite(value);
  return typeof value === "object" && value !== null && Object.values(value).some(hasInfinity);
}

function attributesOnly(body: Extract<Body, { kind: "native" }>): ReadonlyMap<string, Attribute> {
  return new Map(body.attributes.map((attribute) => [attribute.name, attribute]));
}

function append(found: Map<string, Plain>, name: string, item: Plain): void {
  const known = found.get(name);
  if (Array.isArray(known)) (known as Plain[]).push(item);
  else found.set(name, [item]);
}

function labelled(block: Block, scope: Scope, evaluator: Evaluator): Plain {
  const inner: Plain = decodeFree(block.body, scope, evaluator);
  return block.labels.reduceRight<Plain>((nested, label) => ({ [label.value]: [nested] }), inner);
}
