/** Interprets the tree of an HCL 1 file as arguments and blocks. */
import type { Attribute, Block, Expression, JsonMember, JsonNode, JsonObject, Label } from "./ast.ts";
import type { Diagnostics } from "./diagnostic.ts";
import { stringValue } from "./value.ts";

/**
 * Turns members into arguments. If a name is repeated, its lists are concatenated and its objects are merged. For other
 * values, the last one wins.
 */
export function hcl1Attributes(members: readonly JsonMember[]): Attribute[] {
  const byName = new Map<string, JsonMember[]>();
  for (const member of members) {
    const earlier = byName.get(member.name);
    if (earlier?.[0]?.value.kind === member.value.kind) earlier.push(member);
    else byName.set(member.name, [member]);
  }
  return [...byName.values()].map((repeated) => {
    const { value, ...last } = repeated.at(-1) as JsonMember;
    return {
      ...last,
      expression: expressionOf(
        value,
        repeated.map((member) => member.value),
      ),
    };
  });
}

function expressionOf(last: JsonNode, all: readonly JsonNode[] = [last]): Expression {
  const { start, end } = last;
  if (last.kind === "jsonScalar") return { kind: "literal", value: last.value, start, end };
  if (last.kind === "jsonArray") {
    const items = all.flatMap((node) => (node.kind === "jsonArray" ? node.items : []));
    return { kind: "tuple", items: items.map((item) => expressionOf(item)), start, end };
  }
  const members = all.flatMap((node) => (node.kind === "jsonObject" ? node.members : []));
  const items = hcl1Attributes(members).map(({ name, nameSpan, expression }) => ({
    key: { kind: "literal", value: stringValue(name), ...nameSpan } as const,
    value: expression,
  }));
  return { kind: "object", items, start, end };
}

/**
 * Returns the blocks that a member defines. Labels may also be written as the keys of nested objects, so `labelCount`
 * is needed to tell where the labels end and the body begins.
 */
export function hcl1Blocks(member: JsonMember, labelCount: number, diagnostics: Diagnostics): Block[] {
  const { name: type, nameSpan: typeSpan } = member;
  const descend = (node: JsonNode, labels: readonly Label[]): Block[] => {
    if (node.kind === "jsonArray") return node.items.flatMap((item) => descend(item, labels));
    if (node.kind === "jsonScalar") {
      if (node.value.kind !== "null") diagnostics.add(node, "Invalid value", `"${type}" is a block: ${type} { … }.`);
      return [];
    }
    if (node.writtenAs === "label" || (labels.length < labelCount && holdsLabels(node)))
      return node.members.flatMap(({ name, nameSpan, value }) =>
        descend(value, [...labels, { value: name, ...nameSpan }]),
      );
    const body = { kind: "json", isHcl1: true, objects: [node], start: node.start, end: node.end } as const;
    return [{ type, typeSpan, labels, body, start: typeSpan.start, end: node.end }];
  };
  return descend(member.value, []);
}

/**
 * Whether the member names of an object are labels. In block syntax, only quoted names count. An unquoted name is read
 * as a nested block, so that a forgotten label is reported.
 */
function holdsLabels({ members, writtenAs }: JsonObject): boolean {
  if (writtenAs === "block" && (members.length === 0 || !members.every(isQuoted))) return false;
  return members.every(({ value }) => (value.kind === "jsonArray" ? value.items[0] : value)?.kind === "jsonObject");
}

function isQuoted({ name, nameSpan }: JsonMember): boolean {
  return nameSpan.end - nameSpan.start > name.length;
}
