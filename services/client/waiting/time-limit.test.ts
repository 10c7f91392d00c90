import { expect, test, vi } from "vitest";
import { ManualTime } from "#test/clients";
import { timeLimit } from "./time-limit.ts";

test.each([
  [0, 5000],
  [2, 4500],
])("after %i stalls, a limit of five seconds expires in %i ms, unless it is cancelled", async (stalls, leftMs) => {
  const [time, expire] = [new ManualTime(), vi.fn()];
  timeLimit(time, 5000, expire);
  const cancelled = timeLimit(time, 5000, expire);
  for (let stall = 0; stall < stalls; stall++) {
    time.freeze(60_000);
    await time.pass(0);
  }
  await time.pass(leftMs - 1);
  expect(expire).not.toHaveBeenCalled();
  cancelled.cancel();
  await time.pass(1);
  expect(expire).toHaveBeenCalledOnce();
});
