import { expect, test } from "vitest";
import {
  attributesOf,
  type Body,
  type BodyContext,
  contentOf,
  diagnosticLine,
  Diagnostics,
  emptyScope,
  Evaluator,
  parseHcl,
  parseHcl1,
  plainValue,
} from "./mod.ts";

function valuesIn(body: Body, context: BodyContext): object {
  const evaluator = new Evaluator(context.source);
  const attributes = [...attributesOf(body, context).values()];
  return Object.fromEntries(
    attributes.map(({ name, expression }) => [name, plainValue(evaluator.evaluate(expression, emptyScope))]),
  );
}

function values(text: string): object | string {
  const { body, source, diagnostics } = parseHcl1(text, "a.hcl");
  return diagnostics.map(diagnosticLine).join("\n") || valuesIn(body, { source, diagnostics: new Diagnostics(source) });
}

function rules(text: string, optionalLabels = new Set<string>()): unknown {
  const { body, source } = parseHcl1(text, "a.hcl");
  const context = { source, diagnostics: new Diagnostics(source) };
  const { blocks } = contentOf(
    body,
    { attributes: new Set(), blocks: new Map([["rule", ["name"]]]), optionalLabels },
    context,
  );
  return (
    context.diagnostics.list[0]?.summary ??
    blocks.map((block) => [block.labels[0]?.value, valuesIn(block.body, context)])
  );
}

test.each([
  ["ports { http = 4646  rpc = 4647 }", { ports: { http: 4646, rpc: 4647 } }],
  ['a { b { c = true }, "d e" = [1, 2,], } f.g = -1.5', { a: { b: { c: true }, "d e": [1, 2] }, "f.g": -1.5 }],
  ["a = 0x1F /* x */ b = 0644 // y\n# z\nc =\n1e3", { a: 31, b: 420, c: 1000 }],
  ['a = "${f("x")} %{ y } $"', { a: '${f("x")} %{ y } $' }],
  ['{"a": "${x}"}', { a: "${x}" }],
  [String.raw`a = "\t\"\x41\101\u00e9"`, { a: '\t"AAé' }],
  ["a = <<E\n ${x}\nE\nb = <<-E\n   y\n  E", { a: " ${x}\n", b: " y\n" }],
  ["a = 1 a = 2 b = [1] b = [2] c { d = 1 } c { e = 2 }", { a: 2, b: [1, 2], c: { d: 1, e: 2 } }],
])("HCL 1 reads %j", (text, expected) => {
  expect(values(text)).toEqual(expected);
});

test.each([
  ["a {\n b = maybe }", "a.hcl:2,6-11: Invalid value"],
  ["a {", "a.hcl:1,3-4: Unclosed configuration block"],
  ['a = "x\n"', "no closing quote"],
  ["a = 5s", "Invalid number"],
  ["a = [1 2]", "Missing separator"],
  ["a = 1 } b = 2", "Unexpected brace"],
  ["a = 1 /* b", "Unclosed comment"],
])("HCL 1 refuses %j", (text, expected) => {
  expect(values(text)).toContain(expected);
});

test.each(["a ", "a { ", "a = [{"])("endless nesting of %j is refused", (text) => {
  expect(values(text.repeat(50_000))).toContain("Nesting too deep");
});

test.each([
  'rule "x" { a = 1 }',
  "Rule x { a = 1 }",
  'rule { "x" { a = 1 } }',
  "rule = { x = { a = 1 } }",
  '{"rule": [{"x": [{"a": 1}]}]}',
])("%j is a block with a label", (text) => {
  expect(rules(text)).toEqual([["x", { a: 1 }]]);
});

test("a label may be left out only where the schema allows it", () => {
  expect(rules("rule { a = 1 }")).toBe("Missing name for rule");
  expect(rules('rule "x" "y" {}')).toBe("Extraneous label for rule");
  expect(rules("rule { a { b = 1 } }", new Set(["rule"]))).toEqual([[undefined, { a: { b: 1 } }]]);
});

test("the HCL 2 parser, which reads job files, refuses two arguments on one line", () => {
  expect(parseHcl("ports { http = 4646  rpc = 4647 }", "a.hcl").diagnostics).not.toEqual([]);
});
