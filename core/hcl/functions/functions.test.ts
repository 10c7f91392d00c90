import { expect, test } from "vitest";
import { attributesOf, Evaluator, emptyScope, parseHcl, plainValue, renderDiagnostic } from "../mod.ts";
import { pureFunctions } from "./table.ts";

function computed(text: string): unknown {
  const { body, source, diagnostics } = parseHcl(`a = ${text}`, "test.hcl");
  expect(diagnostics).toEqual([]);
  const evaluator = new Evaluator(source, { functions: pureFunctions });
  const attributes = [...attributesOf(body, evaluator).values()];
  const [value] = attributes.map(({ expression }) => plainValue(evaluator.evaluate(expression, emptyScope)));
  if (evaluator.diagnostics.hasErrors) throw new Error(evaluator.diagnostics.sorted().map(renderDiagnostic).join("\n"));
  return value;
}

test.each<[string, unknown]>([
  ["[017, -017, 0o17, 0x1F, .5]", [17, -17, 15, 31, 0.5]],
  ["[1_000, 0b11, -0x1F, 2024-02-30]", ["1_000", "0b11", "-0x1F", "2024-02-30"]],
  ["2024-1-2 3:04:05.5", "2024-01-02T03:04:05Z"],
  ["2024-01-02T03:04:05", "2024-01-02T03:04:05"],
  ["!!binary aGk=", "hi"],
  ["!!seq [!!str 1, !!int 1_000, !!map {}]", ["1", 1000, {}]],
  ["{<<: [{a: 1, c: 1}, {a: 2, b: 2}], c: 3}", { a: 1, b: 2, c: 3 }],
  ["a: [1,\n2]", { a: [1, 2] }],
  ["a:\n  b: [p\nq, {c:\n1}\n]\n  d: |\n    [\n  e: f\ng:", { a: { b: ["p q", { c: 1 }], d: "[\n", e: "f" }, g: null }],
  ["[&a 1, &b [*a, &c 2], &a 3, &c 4, *b, *a, *c]", [1, [1, 2], 3, 4, [1, 2], 3, 4]],
  ["---", null],
])("yamldecode reads %j", (text, expected) => {
  expect(computed(`yamldecode(${JSON.stringify(text)})`)).toEqual(expected);
});

test.each([
  ["!x 1", 'tag "!x"'],
  ["!x [1]", 'tag "!x"'],
  ["!!set {a}", 'tag "!!set"'],
  ["!!int x", "does not fit"],
  ["a\n---\nb", "another begins at line 2"],
  ["", "no YAML document"],
  ["# comment", "no YAML document"],
  [".nan", "not a finite number"],
  ["-.inf", "not a finite number"],
  ["1e9999", "out of range"],
  ["[*a, &a 1]", 'unknown alias "a"'],
  ["&a [*a]", "nested too deeply"],
  ["<<: [1]", "a list of maps"],
  ["[1]: 2", "a key must be"],
  ["a: [1,\nb: 2", "at line 2"],
])("yamldecode refuses %j", (text, reason) => {
  expect(() => computed(`yamldecode(${JSON.stringify(text)})`)).toThrow(reason);
});

test("yamldecode charges the budget for a number each time that an alias repeats it", () => {
  const repeated = (number: string): unknown => computed(`yamldecode("[&a ${number}${",*a".repeat(1000)}]")`);
  expect(repeated("0.1")).toHaveLength(1001);
  expect(() => repeated("1e-999")).toThrow("more steps than allowed");
});

test.each<[unknown, string]>([
  [1, "1\n...\n"],
  [null, "null\n...\n"],
  ["&a", '"&a"\n'],
  ["<\x01\t😀", '"<\\x01\\t\\U0001F600"\n'],
  ["a \nb", '"a \\nb"\n'],
  [[["a\n\n"], 1], "- - |+\n    a\n\n- 1\n"],
  [{ a: [" a\nb"] }, '"a":\n- |2-\n   a\n  b\n'],
])("yamlencode writes %j so that it can be read again", (value, expected) => {
  expect(computed(`yamlencode(${JSON.stringify(value)})`)).toBe(expected);
  expect(computed(`yamldecode(${JSON.stringify(expected)})`)).toEqual(value);
});

test.each([
  ["%#x", "1", "0x1"],
  ["%#X", "-255", "-0XFF"],
  ["%#06x", "1", "0x0001"],
  ["%#o", "8", "010"],
  ["%06.3d", "5", "   005"],
  ["%v", "1e21", "1e+21"],
  ["%v", "1000000", "1e+06"],
  ["%v", "100", "100"],
  ["%-08.3f", "1.5", "1.500   "],
  ["%08.3f", "-1.5", "-001.500"],
  ["%.0f", "2.5", "2"],
  ["%g", "9007199254740993", "9.007199254740993e+15"],
  ["%g", "1e400", "1e+400"],
  ["%.20e", "0.1", "1.00000000000000000000e-01"],
])("format with %s writes %s as %j", (verb, number, expected) => {
  expect(computed(`format("${verb}", ${number})`)).toBe(expected);
});

test.each([
  ['substr("abc", -1, 0)', "c"],
  ['substr("abc", -2, 0)', "bc"],
  ['substr("abc", 0, 0)', ""],
  ['"${floor(-0)} ${ceil(-0.5)}"', "0 0"],
  [`formatdate("''", "2024-01-02T03:04:05Z")`, "'"],
  [`formatdate("''YY''", "2024-01-02T03:04:05Z")`, "'24'"],
  ['cidrnetmask("::/0")', "::"],
  ['cidrnetmask("fd00::/20")', "ffff:f000::"],
  ['lower("İΣ")', "iσ"],
  ['upper("ᾳßᾀ")', "ᾼßᾈ"],
  ['title("ǆa ᾳ ა a—b «c ⓐ ß")', "ǅa ᾼ ა A—b «c Ⓐ ß"],
])("%s is %j", (text, expected) => {
  expect(computed(text)).toBe(expected);
});

test("regex_replace refuses a huge result before it builds it", () => {
  const call = `regex_replace("${"a".repeat(50_000)}", "a+", "${"$0".repeat(20_000)}")`;
  expect(() => computed(call)).toThrow("more text than allowed");
});

test("regex_replace pays for its pattern even if the text is empty", () => {
  const call = `regex_replace("", "(?:${"a{0}".repeat(2000)}){1000}", "")`;
  expect(() => computed(`[for each in range(200) : ${call}]`)).toThrow("more steps than allowed");
});
