import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { Pace } from "./pace.ts";

test("a client that has used up its time waits until it has regained some", async () => {
  let [nowMs, steps] = [0, 0];
  const rests: { delayMs: number; end: () => void }[] = [];
  const after = (delayMs: number, end: () => void) => (rests.push({ delayMs, end }), { cancel: () => undefined });
  const pace = new Pace({ after }, () => nowMs);
  for (let count = 0; count < 100; count++) {
    pace.run(() => ((nowMs += 100), steps++));
    await nextTurn();
  }
  expect([steps, rests.length]).toEqual([27, 1]);
  nowMs += rests[0]?.delayMs ?? 0;
  rests[0]?.end();
  await nextTurn();
  expect(steps).toBe(28);
});
