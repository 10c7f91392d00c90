import { expect, test } from "vitest";
import { withoutDenied } from "./env.ts";

test("a pattern with many stars does not cause exponential backtracking", () => {
  const name = "A".repeat(100);
  expect(withoutDenied({ [name]: "1", AB: "2" }, [`${"*A".repeat(20)}*B`, "A*B"])).toEqual({ [name]: "1" });
});
