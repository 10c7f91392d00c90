import { cachedDataVersionTag } from "node:v8";
import { expect, test } from "vitest";
import { withoutPretenuring } from "./pretenuring.ts";

test("V8 knows the flag, and accepts saved bytecode again after the work", () => {
  const before = cachedDataVersionTag();
  expect(withoutPretenuring(cachedDataVersionTag)).not.toBe(before);
  expect(cachedDataVersionTag()).toBe(before);
});
