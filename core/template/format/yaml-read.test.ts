import { expect, test } from "vitest";
import { List } from "../values/value.ts";
import { readYaml } from "./yaml-read.ts";

test("an alias refers to the latest anchor before it", () => {
  expect(readYaml("[&a one, &b [*a], &a two, *a, *b]")).toEqual(readYaml("[one, [one], two, two, [one]]"));
  expect(() => readYaml("[*a, &a one]")).toThrow("unknown anchor 'a'");
  expect(() => readYaml("&a [*a]")).toThrow("excessive aliasing");
});

test("a document with many aliases is not searched once for each of them", () => {
  const count = 30_000;
  expect(readYaml(`- &a word\n${"- *a\n".repeat(count - 1)}`)).toEqual(
    new List(Array.from({ length: count }, () => "word")),
  );
});
