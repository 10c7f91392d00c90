import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { StartTurns } from "./start-turns.ts";

test("starts that hang hold up the next one only for a moment", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const turns = new StartTurns();
  const hang = vi.fn(() => new Promise(() => undefined));
  for (let count = 0; count < 16; count++) void turns.run(hang);
  const start = vi.fn(() => Promise.resolve("started"));
  const next = turns.run(start);
  for (let iteration = 0; iteration < 50; iteration++) await nextIteration();
  expect([hang.mock.calls.length, start.mock.calls.length]).toEqual([16, 0]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await next).toBe("started");
});
