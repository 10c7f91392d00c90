import { expect, test } from "vitest";
import { ExactNumber, orThrow } from "#core/base";
import { parseJson } from "./json-parse.ts";

test("a number with a million zeros in its fraction is parsed quickly and without loss", () => {
  const literal = `1.${"0".repeat(1_000_000)}1`;
  expect(orThrow(parseJson(literal))).toEqual(new ExactNumber(literal));
  expect(orThrow(parseJson(literal.slice(0, -1)))).toBe(1);
});
