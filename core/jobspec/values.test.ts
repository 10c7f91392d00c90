import { expect, test } from "vitest";
import { renderDiagnostic } from "#core/hcl";
import { parseJobFile } from "./mod.ts";

test.each([
  ['variable "x" { default = null }', "{a=1}", '{"a":1}'],
  ['variable "x" { default = null }', "1", "1"],
  ["variables { x = null }", "[true]", "[true]"],
  ['variable "x" {}', "1", '"1"'],
  ['variable "x" {\n type = string\n default = null\n}', "1", '"1"'],
])("%j with -var x=%s has the value %s", (declaration, given, json) => {
  const text = `${declaration}\njob "j" { name = jsonencode(var.x) }`;
  expect(parseJobFile(text, { file: "j.hcl", variables: [`x=${given}`] }).job?.name).toBe(json);
});

test.each(["log(0, 2)", "log(2, 1)", "pow(2, 1e100)", "1e400", "[{ a = -1e200 * 1e200 }]"])(
  "the infinite value %s is an error with its position",
  (value) => {
    const text = `job "j" {\ngroup "g" {\ntask "t" {\nconfig {\nx = ${value}\n}\n}\n}\n}`;
    const shown = parseJobFile(text, { file: "j.hcl" }).diagnostics.map(renderDiagnostic).join("\n");
    expect(shown).toContain("line 5, column 5");
    expect(shown).toContain("too large");
  },
);
