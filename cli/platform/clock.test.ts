import { expect, onTestFinished, test, vi } from "vitest";
import { Evaluation } from "#core/model";
import { empty } from "#core/schema";
import { encodeBinary } from "#core/wire";
import { systemClock } from "./platform.ts";

test("the time can be stored even if the clock of the machine is centuries ahead", () => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.UTC(2312, 0));
  onTestFinished(() => now.mockRestore());
  expect(() => encodeBinary(Evaluation, empty(Evaluation, { createTimeMs: systemClock.nowMs() }))).not.toThrow();
});
