import { expect, test } from "vitest";
import { BLOCKS_MAX, Section } from "./section.ts";

test("a policy with very many blocks is read only as far as shows that they are too many", () => {
  const check = { same: Array.from({ length: 1000 }, () => ({})) };
  const policy = new Section({ check }, "scaling.policy", "", { errors: [], warnings: [], foreign: [] });
  expect(policy.blocks("check").length).toBe(BLOCKS_MAX + 1);
});
