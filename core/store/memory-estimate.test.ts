import { expect, test } from "vitest";
import { ScalingPolicy } from "#core/model";
import { empty } from "#core/schema";
import { estimatedBytes } from "./memory-estimate.ts";

test("the names in a map count, unlike those of declared fields", () => {
  const small = (at: number) => ({ [`name-${at}`]: 0 });
  const policy = { maps: Array.from({ length: 1000 }, (_, at) => small(at)) };
  expect(estimatedBytes(ScalingPolicy, empty(ScalingPolicy))).toBeLessThan(200);
  expect(estimatedBytes(ScalingPolicy, empty(ScalingPolicy, { policy }))).toBeGreaterThan(150_000);
});

test("one character outside Latin-1 doubles the size of a string", () => {
  const bytesOf = (first: string) => estimatedBytes(ScalingPolicy, empty(ScalingPolicy, { id: first.padEnd(1000) }));
  expect(bytesOf("€") - bytesOf("é")).toBe(1000);
});

test("a short list counts with the spare room that V8 gives it", () => {
  const policy = { lists: Array.from({ length: 1000 }, () => [0]) };
  expect(estimatedBytes(ScalingPolicy, empty(ScalingPolicy, { policy }))).toBeGreaterThan(184_000);
});
