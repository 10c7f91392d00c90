import { type Body, type JsonNode, plainValue } from "#core/hcl";
import type { Tree } from "./key.ts";

type Members = Extract<JsonNode, { kind: "jsonObject" }>["members"];

/**
 * Reads the `config` block of a plugin. Elsewhere in a configuration, repeated blocks are merged. Here they become a
 * list, because the schema of a plugin may allow several blocks of one type.
 */
export function pluginConfig(body: Body): Tree {
  return treeOf(body.kind === "json" ? body.objects.flatMap(({ members }) => members) : []);
}

function treeOf(members: Members): Tree {
  const tree = new Map<string, unknown>();
  for (const { name, value } of members) {
    const earlier = tree.get(name);
    const isRepeated = typeof earlier === "object" && earlier !== null && value.kind !== "jsonScalar";
    tree.set(name, isRepeated ? [earlier, valueOf(value)].flat() : valueOf(value));
  }
  return Object.fromEntries(tree);
}

function valueOf(node: JsonNode): unknown {
  if (node.kind === "jsonScalar") return plainValue(node.value);
  return node.kind === "jsonArray" ? node.items.map(valueOf) : treeOf(node.members);
}
