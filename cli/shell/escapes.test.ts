import { expect, test } from "vitest";
import { Escapes } from "./escapes.ts";

test.each([
  [["a~.b"], ["a~.b"]],
  [
    ["~~.", "\r~", "/x"],
    ["~.", "\r", "~/x"],
  ],
  [
    ["ls\r", "~", "."],
    ["ls\r", "", undefined],
  ],
])("typing %j passes on %j", (typed, passed) => {
  const escapes = new Escapes("~".charCodeAt(0));
  expect(typed.map((keys) => escapes.filter(Buffer.from(keys))?.toString())).toEqual(passed);
});
