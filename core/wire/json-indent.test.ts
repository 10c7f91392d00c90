import { expect, test } from "vitest";
import { indentJson } from "./json-indent.ts";

test("indenting deeply nested lists adds little whitespace and keeps their content", () => {
  const compact = `${"[".repeat(900)}${"0,".repeat(2000)}0${"]".repeat(900)}`;
  const indented = indentJson(compact);
  expect(indented.length).toBeLessThan(2 * compact.length);
  expect(indented.replace(/\s/g, "")).toBe(compact);
});
