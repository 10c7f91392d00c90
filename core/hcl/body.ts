import type { Attribute, Block, Body, JsonBody, JsonMember, JsonNode, JsonObject, Label, NativeBody } from "./ast.ts";
import type { Diagnostics } from "./diagnostic.ts";
import { hcl1Attributes, hcl1Blocks } from "./hcl1-body.ts";
import { jsonExpression } from "./json.ts";
import type { Source, Span } from "./source.ts";

/** Lists what a body may contain. In the JSON syntax, this decides whether a member is an argument or a block. */
export interface BodySchema {
  readonly attributes: ReadonlySet<string>;
  /** Maps the type of each block to the names of its labels. */
  readonly blocks: ReadonlyMap<string, readonly string[]>;
  /** Names the blocks that may also be written without their labels. Only HCL 1 allows this. */
  readonly optionalLabels?: ReadonlySet<string>;
  /** Skips unknown names without reporting them. */
  readonly lenient?: boolean;
}

export interface BodyContent {
  readonly attributes: ReadonlyMap<string, Attribute>;
  readonly blocks: readonly Block[];
}

/** Holds the source of a body and collects the problems found in it. */
export interface BodyContext {
  readonly source: Source;
  readonly diagnostics: Diagnostics;
}

/**
 * Picks the arguments and blocks that a schema allows. It reports everything else and leaves it out: unknown names,
 * wrong numbers of labels, and arguments written as blocks or blocks as arguments.
 */
export function contentOf(body: Body, schema: BodySchema, context: BodyContext): BodyContent {
  if (body.kind === "native") return nativeContent(body, schema, context);
  return body.isHcl1 === true ? hcl1Content(body, schema, context) : jsonContent(body, schema, context);
}

/**
 * Returns all arguments of a body that may contain only arguments, such as `env`. Blocks in it are reported. In the JSON
 * syntax, a member named `//` is a comment, unless `allowsComments` is false.
 */
export function attributesOf(
  body: Body,
  context: BodyContext,
  { allowsComments = true } = {},
): ReadonlyMap<string, Attribute> {
  const found = new Map<string, Attribute>();
  if (body.kind === "json") {
    const members = allowsComments ? membersOf(body) : body.objects.flatMap((object) => object.members);
    if (body.isHcl1 === true) return byName(hcl1Attributes(members));
    for (const member of members) found.set(member.name, jsonAttribute(member, context));
    return found;
  }
  for (const attribute of body.attributes) if (!found.has(attribute.name)) found.set(attribute.name, attribute);
  for (const block of body.blocks)
    context.diagnostics.add(
      block.typeSpan,
      "Unexpected block",
      `Only arguments (name = value) are possible here, and "${block.type}" is a block. Did you forget the "="?`,
    );
  return found;
}

function nativeContent(body: NativeBody, schema: BodySchema, context: BodyContext): BodyContent {
  const attributes = new Map<string, Attribute>();
  for (const attribute of body.attributes) {
    if (!schema.attributes.has(attribute.name)) refuseAttribute(attribute, schema, context);
    else if (!attributes.has(attribute.name)) attributes.set(attribute.name, attribute);
  }
  const blocks = body.blocks.filter((block) => {
    const labels = schema.blocks.get(block.type);
    if (labels === undefined) {
      refuseBlock(block, schema, context);
      return false;
    }
    return labelsFit(block, labels, context);
  });
  return { attributes, blocks };
}

function refuseAttribute(attribute: Attribute | JsonMember, schema: BodySchema, { diagnostics }: BodyContext): void {
  const { name, nameSpan } = attribute;
  if (schema.blocks.has(name)) {
    const detail = `"${name}" is a block: write ${name} { … } without "=".`;
    diagnostics.add(nameSpan, "Unsupported argument", detail);
    return;
  }
  if (schema.lenient === true) return;
  const expected = [...schema.attributes];
  const detail = `An argument named "${name}" is not expected here.`;
  diagnostics.add(nameSpan, "Unsupported argument", detail, {
    unknown: name,
    expected: [...expected, ...schema.blocks.keys()],
  });
}

function refuseBlock(block: Pick<Block, "type" | "typeSpan">, schema: BodySchema, { diagnostics }: BodyContext): void {
  const { type, typeSpan } = block;
  if (schema.attributes.has(type)) {
    const detail = `"${type}" is an argument: write ${type} = ….`;
    diagnostics.add(typeSpan, "Unsupported block type", detail);
    return;
  }
  if (schema.lenient === true) return;
  const detail = `Blocks of type "${type}" are not expected here.`;
  diagnostics.add(typeSpan, "Unsupported block type", detail, {
    unknown: type,
    expected: [...schema.blocks.keys(), ...schema.attributes],
  });
}

function labelsFit(block: Block, names: readonly string[], { diagnostics }: BodyContext): boolean {
  if (block.labels.length === names.length) return true;
  const extra = block.labels[names.length];
  if (extra !== undefined) {
    const wanted =
      names.length === 0
        ? "no labels"
        : `only ${names.length} label${names.length === 1 ? "" : "s"} (${names.join(", ")})`;
    diagnostics.add(extra, `Extraneous label for ${block.type}`, `A "${block.type}" block takes ${wanted}.`);
    return false;
  }
  const missing = names[block.labels.length] as string;
  const detail = `A "${block.type}" block needs a label for its ${missing}: ${block.type} "${missing}" { … }.`;
  diagnostics.add(block.typeSpan, `Missing ${missing} for ${block.type}`, detail);
  return false;
}

function membersOf(body: JsonBody): JsonMember[] {
  return body.objects.flatMap((object) => object.members.filter((member) => member.name !== "//"));
}

function jsonAttribute(member: JsonMember, { source, diagnostics }: BodyContext): Attribute {
  const { name, nameSpan, value, start, end } = member;
  return { name, nameSpan, expression: jsonExpression(value, source, diagnostics), start, end };
}

function jsonContent(body: JsonBody, schema: BodySchema, context: BodyContext): BodyContent {
  const attributes = new Map<string, Attribute>();
  const blocks: Block[] = [];
  for (const member of membersOf(body)) {
    const labels = schema.blocks.get(member.name);
    if (labels !== undefined) blocks.push(...jsonBlocks(member, labels, context));
    else if (!schema.attributes.has(member.name)) refuseAttribute(jsonAttribute(member, context), schema, context);
    else if (attributes.has(member.name))
      context.diagnostics.add(member.nameSpan, "Attribute redefined", `The argument "${member.name}" was already set.`);
    else attributes.set(member.name, jsonAttribute(member, context));
  }
  return { attributes, blocks };
}

/** Reads a body by the rules of HCL 1, which matches names against the schema regardless of their case. */
function hcl1Content(body: JsonBody, schema: BodySchema, context: BodyContext): BodyContent {
  const members: JsonMember[] = [];
  const blocks: Block[][] = [];
  const isKnown = (name: string): boolean => schema.blocks.has(name) || schema.attributes.has(name);
  for (const written of membersOf(body)) {
    const member = isKnown(written.name) ? written : { ...written, name: written.name.toLowerCase() };
    const labels = schema.blocks.get(member.name);
    if (labels !== undefined) {
      const isOptional = schema.optionalLabels?.has(member.name) === true;
      const found = hcl1Blocks(member, labels.length, context.diagnostics);
      blocks.push(
        found.filter((block) => (isOptional && block.labels.length === 0) || labelsFit(block, labels, context)),
      );
    } else if (schema.attributes.has(member.name)) members.push(member);
    else if ("writtenAs" in written.value)
      refuseBlock({ type: written.name, typeSpan: written.nameSpan }, schema, context);
    else refuseAttribute(written, schema, context);
  }
  return { attributes: byName(hcl1Attributes(members)), blocks: blocks.flat() };
}

function byName(attributes: readonly Attribute[]): ReadonlyMap<string, Attribute> {
  return new Map(attributes.map((attribute) => [attribute.name, attribute]));
}

/** Reads blocks in the JSON syntax. Each label is a level of objects or lists, and the innermost objects are bodies. */
function jsonBlocks(member: JsonMember, labels: readonly string[], context: BodyContext): Block[] {
  const { name: type, nameSpan: typeSpan } = member;
  const blocks: Block[] = [];
  const descend = (node: JsonNode, found: readonly Label[]): void => {
    if (node.kind === "jsonScalar" && node.value.kind === "null" && found.length === labels.length) return;
    for (const object of objectsIn(node, type, context)) {
      if (found.length === labels.length) blocks.push(jsonBlock(type, typeSpan, found, object));
      else
        for (const inner of object.members) descend(inner.value, [...found, { value: inner.name, ...inner.nameSpan }]);
    }
  };
  descend(member.value, []);
  return blocks;
}

function objectsIn(node: JsonNode, type: string, context: BodyContext): JsonObject[] {
  if (node.kind === "jsonObject") return [node];
  if (node.kind === "jsonArray") return node.items.flatMap((item) => objectsIn(item, type, context));
  context.diagnostics.add(node, "Incorrect JSON value type", `A JSON object is required for "${type}".`);
  return [];
}

function jsonBlock(type: string, typeSpan: Span, labels: readonly Label[], object: JsonObject): Block {
  const body: JsonBody = { kind: "json", objects: [object], start: object.start, end: object.end };
  return { type, typeSpan, labels, body, start: typeSpan.start, end: object.end };
}
