import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { CHAIN_START, chainLine, type ChainLink, ChainVerifier, DenialBudget, linkOf } from "#core/audit";

const digest = (text: string) => createHash("sha256").update(text).digest("hex");

function chain(...events: string[]): string[] {
  let last = CHAIN_START;
  return events.map((event) => {
    const next = chainLine(last, { time: "", event }, digest);
    last = next;
    return next.line;
  });
}

function problems(lines: readonly string[], anchor?: ChainLink): readonly string[] {
  const verifier = new ChainVerifier(digest, anchor);
  for (const [at, line] of lines.entries()) verifier.take(line, `line ${at + 1}`);
  return verifier.finish().problems;
}

const [first = "", second = "", third = ""] = chain("a", "b\n\u2028", "c");
const rewritten = chain("a", "x", "c");

test("changing any character of a line is noticed", () => {
  expect(problems([first, second, third])).toEqual([]);
  for (let at = 0; at < second.length; at += 1) {
    const changed = second.slice(0, at) + (second[at] === "1" ? "2" : "1") + second.slice(at + 1);
    expect(problems([first, changed])[0]).toContain("line 2: ");
  }
});

test.each([
  ["line 2: record 3 follows record 1", [first, third]],
  ["line 3: record 2 follows record 3", [first, third, second]],
  ["moved or repeated", [first, first, second]],
  ["record 2 or an earlier one was replaced", [...rewritten.slice(0, 2), third]],
  ["records 1 to 2 are missing", [third]],
  ["no records", []],
])("verification reports: %s", (expected, lines) => {
  expect(problems(lines).join("\n")).toContain(expected);
});

test.each([
  ["its end was removed", [first, second]],
  ["the log was rewritten", rewritten],
])("only an anchor shows that %s", (expected, lines) => {
  expect(problems(lines)).toEqual([]);
  expect(problems(lines, linkOf(third))[0]).toContain(expected);
  expect(problems([first, second, third], linkOf(third))).toEqual([]);
});

test("denials beyond the budget are only counted, and at most ten senders are named", () => {
  const budget = new DenialBudget({ each: 2, all: 3 });
  expect(["a", "a", "a", "b", "b"].map((sender) => budget.admits(sender, 0))).toEqual([true, true, false, true, false]);
  for (let sender = 0; sender < 1000; sender += 1) budget.suppress(`s${sender}`);
  expect(budget.takeSuppressed()).toMatchObject({ count: 1000, senders: { s0: 1, others: 990 } });
  expect(budget.admits("a", 600_000)).toBe(true);
});
