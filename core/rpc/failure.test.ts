import { expect, test } from "vitest";
import { failure } from "#core/base";
import { decodeBinary, encodeBinary } from "#core/wire";
import { fromWireFailure, toWireFailure, WireFailure } from "./mod.ts";

test("a failure keeps everything but its cause when it is sent to another agent", () => {
  const place = { file: "a.hcl", line: 3, column: 5 };
  const told = failure("denied", "no", { field: "x", hint: "ask", place, cause: new Error("local") });
  const back = decodeBinary(WireFailure, encodeBinary(WireFailure, toWireFailure(told)));
  if (!back.ok) throw new Error(back.failure.message);
  expect(fromWireFailure(back.value)).toEqual({ code: "denied", message: "no", field: "x", hint: "ask", place });
});

test("an unknown failure code from a newer version is read as `internal`", () => {
  expect(fromWireFailure({ code: "of_tomorrow", message: "?", field: "", hint: "", place: null })).toEqual({
    code: "internal",
    message: "?",
  });
});
