import { expect, test } from "vitest";
import { ExactNumber, orThrow } from "#core/base";
import { parseJson } from "./json-parse.ts";

test("a number with a million zeros inside is read at once, and exactly", () => {
  const literal = `1.${"0".repeat(1_000_000)}1`;
  expect(orThrow(parseJson(literal))).toEqual(new ExactNumber(literal));
  expect(orThrow(parseJson(literal.slice(0, -1)))).toBe(1);
});
