import { expect, it } from "vitest";
import { RaftTimer } from "./raft-timer.ts";

/** Arms a timer for 500 ms. The test decides at which time the timers of the platform fire. */
function armed() {
  let nowMs = 0;
  const waiting = new Set<() => void>();
  const firedAtMs: number[] = [];
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
  const after = (_delayMs: number, run: () => void) => {
    waiting.add(run);
    return { cancel: () => void waiting.delete(run) };
  };
  const timer = new RaftTimer({ clock, timers: { after }, afterInput: setImmediate }, () => firedAtMs.push(nowMs));
  timer.arm({ type: "timer", atMs: 500, afterInput: false, term: 1, index: 0, epoch: 0 });
  const ring = (atMs: number): void => {
    const due = [...waiting];
    nowMs = atMs;
    waiting.clear();
    for (const run of due) run();
  };
  return { timer, ring, firedAtMs };
}

it("waits again if the platform's timer is early, and then fires once", () => {
  const { ring, firedAtMs } = armed();
  for (const atMs of [499.2, 499.9, 500.9, 502]) ring(atMs);
  expect(firedAtMs).toEqual([500.9]);
});

it("can be cancelled while it waits again", () => {
  const { timer, ring, firedAtMs } = armed();
  ring(499.5);
  timer.cancel();
  ring(501);
  expect(firedAtMs).toEqual([]);
});
