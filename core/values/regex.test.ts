import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { compileRegex, type Regex } from "./mod.ts";

function regex(pattern: string): Regex {
  const compiled = compileRegex(pattern);
  if (!compiled.ok) throw new Error(compiled.failure.message);
  return compiled.value;
}

test("a match is the leftmost one and prefers the first alternative, as in RE2 and Perl", () => {
  expect(regex("a(b|bc)(c?)").find("xabcx")).toEqual([1, 4, 2, 3, 3, 4]);
  expect(regex("(a|ab)(c|bcd)(d*)").find("abcd")).toEqual([0, 4, 0, 1, 1, 4, 4, 4]);
  expect(regex("a+?").find("aaa")).toEqual([0, 1]);
  expect(regex("(?U)a+").find("aaa")).toEqual([0, 1]);
  expect(regex("x*").findAll("axb")).toEqual([
    [0, 0],
    [1, 2],
    [3, 3],
  ]);
  expect(regex("(?P<year>\\d{4})-(?<month>\\d\\d)").replaceAll("on 2024-02", "${month}/$year$$")).toBe("on 02/2024$");
});

test("classes, anchors, flags and escapes work as in RE2", () => {
  const cases: [string, string, boolean][] = [
    ["^[[:alpha:]_][\\w-]*$", "web-1", true],
    ["^[^\\d\\s]+$", "ab1", false],
    ["(?i)STRASSE", "strasse", true],
    ["(?i)k", "\u212a", true],
    ["(?m)^b$", "a\nb\nc", true],
    ["^b$", "a\nb\nc", false],
    ["\\bfoo\\b", "a foo.", true],
    ["\\p{Greek}+", "λόγος", true],
    ["\\pL{3}", "éèê", true],
    ["\\Qa.b\\E", "axb", false],
    ["a{2,3}$", "aaaa", true],
    ["^a{2,3}$", "aaaa", false],
    ["\\x41\\x{1F600}", "A😀", true],
    [".", "😀", true],
    ["^.$", "😀", true],
    ["", "", true],
    ["(|a)+", "aaa", true],
    ["(a*)*b", "aab", true],
    ["^(?:(?:a{10}){10,}b?)+$", "a".repeat(200), true],
  ];
  for (const [pattern, text, matches] of cases)
    expect(regex(pattern).test(text), `${pattern} on ${text}`).toBe(matches);
});

test("syntax that RE2 does not know is refused with a reason", () => {
  const reason = (pattern: string): string => {
    const compiled = compileRegex(pattern);
    return compiled.ok ? "accepted" : compiled.failure.message;
  };
  for (const pattern of [
    "(",
    ")",
    "[a",
    "a**",
    "*",
    "(?=a)",
    "[[:constructor:]]",
    "(?<!a)",
    "\\1",
    "a{1001}",
    "(?:a{40}){26}",
    "(?:(?:){1000}){1000}",
    "[z-a]",
    "\\p{Nope}",
    "a\\",
    "\\C",
  ])
    expect(reason(pattern), pattern).toContain("error parsing regexp");
});

test("patterns that make backtracking engines hang take linear time", () => {
  const text = "a".repeat(20_000);
  expect(regex("(a*)*b").test(text)).toBe(false);
  expect(regex("(x+x+)+y").test("x".repeat(20_000))).toBe(false);
  expect(regex("(a|aa)+$").test(`${text}b`)).toBe(false);
});

test.each([
  ["a large class", `(?i)(?:[${"\\pZ".repeat(2000)}]?){10}!`, 20_000],
  ["many ranges", `(?:[${"b-c".repeat(2000)}]?){10}!`, 5_000],
  ["many assertions", "(?:\\b|\\B){1000}!", 500],
  ["many groups", `${"()".repeat(1000)}!`, 10_000],
])("the cost of a pattern with %s is counted for each character", (_, pattern, stepsMin) => {
  const costly = orThrow(compileRegex(pattern));
  let steps = 0;
  costly.findAll("aa", 1, (work) => (steps += work));
  expect(costly.size).toBeGreaterThan(stepsMin);
  expect(steps).toBeGreaterThan(2 * stepsMin);
});

test("the size of a pattern includes the work of compiling parts that match nothing", () => {
  expect(orThrow(compileRegex(`(?:${"a{0}".repeat(400)}){1000}`)).size).toBeGreaterThan(100_000);
});

test("nested repetitions of nothing are not unrolled", () => {
  const nested = (depth: number): string =>
    `${"(?:".repeat(depth)}(?:${"(?:)".repeat(100)}){1000}${")+".repeat(depth)}`;
  const before = process.cpuUsage();
  expect(regex(nested(11)).test("a")).toBe(true);
  expect(process.cpuUsage(before).user).toBeLessThan(500_000);
  for (const depth of [15, 190])
    expect(compileRegex(nested(depth))).toMatchObject({ failure: { message: expect.stringContaining("too large") } });
});

test("a long search reports its work before it ends, so that the caller can stop it", () => {
  const reports: number[] = [];
  regex("(?:.*){1000}b").findAll("a".repeat(300), 1, (work) => reports.push(work));
  expect(Math.max(...reports)).toBeLessThan(100_000);
});
