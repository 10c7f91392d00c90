import { expect, test } from "vitest";
import { failure } from "#core/base";
import { failed } from "./reply.ts";

test("advice with a million spaces becomes one short line at once", () => {
  const reply = failed(failure("bad_request", "wrong", { hint: `one \n\n two${" ".repeat(1_000_000)}three` }));
  expect(reply.headers).toEqual({ "X-Drover-Hint": "one / two".padEnd(1000) });
});
