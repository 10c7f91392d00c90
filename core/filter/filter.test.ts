import { describe, expect, test } from "vitest";
import { Evaluation, Job, Node } from "#core/model";
import type { Struct } from "#core/schema";
import { sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { compileFilter } from "./mod.ts";

const job = sampleJob({
  id: "web",
  name: "web-1",
  type: "batch",
  datacenters: ["dc1", "dc2"],
  meta: { team: "alpha", "a b": "x", constructor: "1" },
  taskGroups: [sampleGroup({ name: "front", count: 3 })],
  createIndex: 7,
  submitTimeMs: 1_700_000_000_000,
});

function matches(expression: string, subject: Job = job): boolean {
  const filter = compileFilter(Job, expression);
  expect(filter).toMatchObject({ ok: true });
  const result = filter.ok && filter.value.test(subject);
  return result && result.ok && result.value;
}

function refusal(expression: string, noun: Struct = Job): string {
  const filter = compileFilter(noun, expression);
  return filter.ok ? "accepted" : filter.failure.message;
}

test.each([
  'Name == "web-1"',
  "Type == batch",
  'Name != "other"',
  "CreateIndex == 7",
  "Stop == false",
  "SubmitTime == 1700000000000000000",
  'Name matches "^web-[0-9]$"',
  "Name not matches `^\\d`",
  'Name contains "eb"',
  '"dc1" in Datacenters',
  "dc2 in Datacenters",
  "dc3 not in Datacenters",
  'Datacenters contains "dc2"',
  'Datacenters not contains "dc9"',
  'Datacenters.0 == "dc1"',
  'Meta.team == "alpha"',
  'Meta["a b"] == "x"',
  'Meta.constructor == "1"',
  "team in Meta",
  "Meta is not empty",
  "ParentID is empty",
  "Periodic is empty",
  'TaskGroups.0.Name == "front" and TaskGroups.0.Count == 3',
  'not Type == "service"',
  'not (Type == "service" or Type == "system")',
  "Type == service and Stop == true or Name == `web-1`",
  '(Type == "batch")and(Stop==false)',
])("%s is true", (expression) => {
  expect(matches(expression)).toBe(true);
  expect(matches(`not (${expression})`)).toBe(false);
});

test("a missing value is not equal to any value, and counts as empty", () => {
  expect(matches('Meta.toString == ""')).toBe(false);
  expect(matches('Meta.other != "x"')).toBe(true);
  expect(matches("Meta.other is empty")).toBe(true);
  expect(matches("Periodic.Enabled == true")).toBe(false);
  expect(matches("Meta is empty", sampleJob())).toBe(true);
});

describe("an expression is refused", () => {
  const unreadable = "failed to create result paginator: failed to read filter expression: ";

  test("with the position of the error and the tokens expected there", () => {
    expect(refusal('Type = "batch"')).toBe(
      `${unreadable}1:6 (5): no match found, expected: "!=", "==", "contains", "in", "is", "matches", "not" or [ \\t\\r\\n]`,
    );
    expect(refusal('Type == "a" xor Stop == true')).toContain('1:13 (12): no match found, expected: "and", "or", EOF');
    expect(refusal('(Type == "a"')).toContain('1:13 (12): no match found, expected: ")"');
    expect(refusal("Type ==")).toContain("1:8 (7): no match found");
    expect(refusal('Name matches "("')).toContain("error parsing regexp: missing closing )");
  });

  test("if it names a field that does not exist, or a secret", () => {
    const unknown = "failed to read result page: error finding value in datum: ";
    expect(refusal('Colour == "red"')).toBe(
      `${unknown}/Colour at part 0: couldn't find key: struct field with name "Colour"`,
    );
    expect(refusal("Stop == true or Periodic.Colour == 1")).toContain("/Periodic/Colour at part 1");
    expect(refusal('SecretID matches "^a"', Node)).toContain('struct field with name "SecretID"');
    expect(compileFilter(Job, "Typ == batch")).toMatchObject({ failure: { hint: "did you mean Type?" } });
  });

  test("if the value does not fit the field", () => {
    expect(refusal("CreateIndex == many")).toContain('CreateIndex is compared with "many", which is not a number');
    expect(refusal("Stop == 1")).toContain("not true or false");
    expect(refusal("Meta == 1")).toContain("Meta cannot be compared with ==");
    expect(refusal("Priority matches 5")).toContain("Priority is not a string");
  });

  test("if the total size of its patterns is too large", () => {
    expect(refusal(manyTimes('Name matches ".{1000}"', 100))).toContain("the patterns are too large together");
  });

  test("if it is too long or nested too deeply", () => {
    expect(refusal(`Name == "${"x".repeat(10_000)}"`)).toContain("more than 8192 characters");
    expect(refusal("(".repeat(5000))).toContain("more than 50 levels");
    expect(refusal(`${"not ".repeat(2000)}Stop == true`)).toContain("more than 50 levels");
  });
});

describe("testing a row fails if it would take too long", () => {
  const long = "a".repeat(10_000);
  const config = { args: Array.from({ length: 10_000 }, String) };
  const large = { taskGroups: [sampleGroup({ tasks: [sampleTask({ config })] })] };

  test.each([
    ["for one pattern", 'Name matches "(a?){200}b"', { name: long }],
    ["for many patterns together", manyTimes('Name matches "(a?){50}b"', 200), { name: "a".repeat(100) }],
    ["for a long text that is searched", `Name contains "${"a".repeat(4000)}b"`, { name: long.repeat(50) }],
    ["for many values that are written as JSON", manyTimes("TaskGroups.0.Tasks.0.Config.args == x", 100), large],
  ])("%s", (_, expression, change) => {
    const filter = compileFilter(Job, expression);
    const result = filter.ok && filter.value.test(sampleJob(change));
    expect(result).toMatchObject({ ok: false, failure: { message: expect.stringContaining("takes too long") } });
  });

  test("but the work for earlier rows does not count", () => {
    const filter = compileFilter(Job, 'Name matches "(a?){50}b"');
    const name = "a".repeat(500);
    for (let row = 0; row < 20; row++)
      expect(filter.ok && filter.value.test(sampleJob({ name }))).toEqual({ ok: true, value: false });
  });
});

function manyTimes(test: string, count: number): string {
  return Array.from({ length: count }, () => test).join(" or ");
}

test("fields of other nouns are found by their names in the API", () => {
  const filter = compileFilter(Evaluation, 'JobID == "web" and Status == "pending"');
  expect(filter.ok && [...filter.value.fields]).toEqual(["jobId", "status"]);
  expect(filter.ok && filter.value.test(sampleEvaluation())).toEqual({ ok: true, value: true });
  const node = compileFilter(Node, 'Attributes["kernel.name"] == "linux" and Drivers.raw_exec.Healthy == true');
  expect(node.ok && node.value.test(sampleNode(1))).toEqual({ ok: true, value: true });
});
