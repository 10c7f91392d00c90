import { expect, test } from "vitest";
import { ReschedulePolicy } from "#core/model";
import { empty } from "#core/schema";
import { sampleJob } from "#test/models";
import { rescheduleProblems } from "./validate-policies.ts";

const SECOND_NS = 1e9;

function problems(policy: Partial<ReschedulePolicy>): string {
  const base = { attempts: 5, intervalNs: 60 * SECOND_NS, delayNs: 10 * SECOND_NS, maxDelayNs: 40 * SECOND_NS };
  return rescheduleProblems(empty(ReschedulePolicy, { ...base, ...policy }), sampleJob()).join("\n");
}

test("the attempts that fit into an interval are counted for each delay function", () => {
  expect(problems({ delayFunction: "constant", attempts: 7 })).toContain("can only make 6 attempts in 1m0s");
  expect(problems({ delayFunction: "exponential" })).toContain("can only make 3 attempts in 1m0s");
  expect(problems({ delayFunction: "fibonacci" })).toContain("can only make 4 attempts in 1m0s");
  expect(problems({ delayFunction: "constant" })).toBe("");
});

test("a policy with billions of attempts is checked without looping over them", () => {
  const many = { attempts: 2 ** 31, intervalNs: 5e18, delayNs: 5 * SECOND_NS };
  expect(problems({ ...many, delayFunction: "constant" })).toContain("can only make 1000000000 attempts");
  for (const delayFunction of ["exponential", "fibonacci"]) {
    expect(problems({ ...many, delayFunction, maxDelayNs: 0 })).toContain("Nomad can only make");
    expect(problems({ ...many, delayFunction })).toContain("Nomad can only make");
  }
});
