import { err, ok, type Result } from "#core/base";
import { hasErrors, type JsonNode, parseHcl1, plainValue, renderDiagnostic } from "#core/hcl";
import { parseJson } from "#core/wire";

/** Reads a configuration entry in HCL or JSON as plain data. The servers check its content. */
export function parseEntryFile(text: string, file: string): Result<Readonly<Record<string, unknown>>> {
  const parsed = text.trimStart().startsWith("{") ? parseJson(text) : parseHclEntry(text, file);
  return parsed as Result<Readonly<Record<string, unknown>>>;
}

function parseHclEntry(text: string, file: string): Result<unknown> {
  const { body, diagnostics } = parseHcl1(text, file);
  const [root] = body.kind === "json" ? body.objects : [];
  if (hasErrors(diagnostics) || !root) return err("invalid", diagnostics.map(renderDiagnostic).join("\n"));
  return ok(plainOf(root));
}

/**
 * Converts a node to plain data. If a name occurs several times, as with repeated blocks, its values become one list.
 */
function plainOf(node: JsonNode): unknown {
  if (node.kind === "jsonScalar") return plainValue(node.value);
  if (node.kind === "jsonArray") return node.items.map(plainOf);
  const members = new Map<string, unknown>();
  for (const { name, value } of node.members)
    members.set(name, members.has(name) ? [members.get(name), plainOf(value)].flat() : plainOf(value));
  return Object.fromEntries(members);
}
