import { expect, test } from "vitest";
import { storageHint } from "./shortage.ts";

test.each([
  ["cannot write a: EMFILE: too many open files, open 'a'", /limit of open files/],
  ["open a: too many open files", /limit of open files/],
  ["cannot write a: ENOSPC: no space left on device, write", /free space/],
])("the hint for %j names what is lacking", (message, hint) => {
  expect(storageHint(message)).toMatch(hint);
});
