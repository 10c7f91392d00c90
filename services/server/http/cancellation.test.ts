import { expect, test } from "vitest";
import { Cancellation } from "./cancellation.ts";

test("a cancellation reaches the signals and dependents from before and after it", () => {
  const [request, early, late] = [new Cancellation(), new Cancellation(), new Cancellation()];
  const signals = [request.signal, early.signal];
  request.include(early);
  request.cancel();
  request.include(late);
  expect([...signals, late.signal].map(({ aborted }) => aborted)).toEqual([true, true, true]);
});

test("a dependent can be cancelled alone", () => {
  const [request, part] = [new Cancellation(), new Cancellation()];
  request.include(part);
  part.cancel();
  expect([request.isCancelled, part.isCancelled]).toEqual([false, true]);
});
