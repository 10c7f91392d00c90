import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LogPace } from "#client/log";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.runAllTimers().useRealTimers());

test("a log that writes all the time and rotates now and then never pauses", () => {
  const pace = new LogPace();
  for (let chunk = 0; chunk < 5000; chunk++) {
    pace.charge(() => vi.advanceTimersByTime(chunk % 160 === 0 ? 30 : 0.2));
    expect(pace.pause()).toBeUndefined();
  }
});

test.each([1, 4, 50])("%d slow logs leave about half of the time to the others", async (count) => {
  const ready = Array.from({ length: count }, () => new LogPace());
  let freeTurns = 0;
  for (let turn = 0; turn < 2000; turn++) {
    const pace = ready.shift();
    if (pace) {
      pace.charge(() => vi.advanceTimersByTime(200));
      void Promise.resolve(pace.pause()).then(() => ready.push(pace));
    } else freeTurns++;
    await vi.advanceTimersByTimeAsync(pace ? 0 : 200);
  }
  expect(freeTurns).toBeGreaterThan(800);
  expect(freeTurns).toBeLessThan(1400);
});

test("a single stall of the disk causes no pause, but a second long call does", () => {
  const pace = new LogPace();
  const pauses = [6000, 6000].map((costMs) => {
    pace.charge(() => vi.advanceTimersByTime(costMs));
    return pace.pause() !== undefined;
  });
  expect(pauses).toEqual([false, true]);
});

test("a log with one hiccup does not wait for slow logs", async () => {
  const paces = [2000, 2000, 2000, 300].map((costMs) => {
    const pace = new LogPace();
    for (let call = 0; call < 10; call++) pace.charge(() => vi.advanceTimersByTime(costMs / 10));
    return pace;
  });
  const resumed: number[] = [];
  for (const [index, pace] of paces.entries()) void pace.pause()?.then(() => resumed.push(index));
  await vi.runAllTimersAsync();
  expect(resumed).toEqual([3, 0, 1, 2]);
});
