import { expect, test } from "vitest";
import { failure } from "#core/base";
import { failed } from "./reply.ts";

test("a hint with a million spaces is turned into one short line without hanging", () => {
  const reply = failed(failure("bad_request", "wrong", { hint: `one \n\n two${" ".repeat(1_000_000)}three` }));
  expect(reply.headers).toEqual({ "X-Drover-Hint": "one / two".padEnd(1000) });
});
