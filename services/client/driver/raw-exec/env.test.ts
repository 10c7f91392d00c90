import { expect, test } from "vitest";
import { isCostlyToDeny, withoutDenied } from "./env.ts";

test("a pattern with many stars does not cause exponential backtracking", () => {
  const name = "A".repeat(100);
  expect(withoutDenied({ [name]: "1", AB: "2" }, [`${"*A".repeat(20)}*B`, "A*B"])).toEqual({ [name]: "1" });
});

test("thousands of patterns are too costly for thousands of variables, but exact names are not", () => {
  const names = Array.from({ length: 5000 }, (_, index) => `V${index}`);
  const env = Object.fromEntries(names.map((name) => [name, ""]));
  const globs = names.map((name) => `${name}*`);
  expect([globs, globs.slice(0, 100), names].map((each) => isCostlyToDeny(env, each))).toEqual([true, false, false]);
  expect(withoutDenied(env, names)).toEqual({});
});
