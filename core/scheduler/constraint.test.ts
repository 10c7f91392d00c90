import { expect, test } from "vitest";
import { holds, TextSearch } from "./constraint.ts";

const longRange = (below: number): string => `${">0,".repeat(70)}<${below}`;

test("comparisons of versions have a budget, which a repeated comparison does not use", () => {
  const search = new TextSearch(1);
  const matches = (below: number): boolean => holds("version", "1.0.0", longRange(below), search);
  expect(Array.from({ length: 5000 }, () => matches(2))).not.toContain(false);
  expect(Array.from({ length: 5000 }, (_, index) => matches(3 + index)).indexOf(false)).toBeGreaterThan(1000);
  expect(matches(2)).toBe(true);
});

test("ten thousand nodes may all have different versions, even after other searches have used up their budget", () => {
  const search = new TextSearch(10_000);
  for (const length of [10_000, 1]) while (search.hasWords("a".padEnd(length), "a", "some"));
  const versions = Array.from({ length: 10_000 }, (_, index) => `1.2.${index}`);
  for (const range of [">= 1.2.0, < 2.0.0", "~> 1.2", "!= 1.3.0"])
    expect(versions.every((version) => holds("version", version, range, search))).toBe(true);
});

test("the operators version and semver do not share their answers", () => {
  const search = new TextSearch(1);
  expect(["version", "semver"].map((kind) => holds(kind, "1.3.0-beta", ">= 1.2.0", search))).toEqual([false, true]);
});
