import { expect, test } from "vitest";
import { Progress } from "./progress.ts";

function windowAfter(appendMs: number, heartbeatMs: number): number {
  const progress = new Progress("follower", 1, 0);
  progress.accepted(progress.sent(0, 1, false, 0), 1, appendMs);
  progress.heartbeatAnswered(heartbeatMs);
  return progress.window(2, 16);
}

test("a follower on a LAN has two appends in flight, even if it answers a heartbeat late", () => {
  expect(windowAfter(2, 40)).toBe(2);
});

test("a distant follower has more appends in flight", () => {
  expect(windowAfter(50, 40)).toBe(5);
});

test("a follower gets large appends only as long as it confirms full ones quickly", () => {
  const progress = new Progress("b", 1, 0);
  const limitKibAfter = (isFull: boolean, tookMs: number): number => {
    progress.accepted(progress.sent(progress.matchIndex, 1, isFull, 0), progress.matchIndex + 1, tookMs);
    return progress.appendBytes(1024 * 1024) / 1024;
  };
  expect(limitKibAfter(false, 1)).toBe(256);
  expect(limitKibAfter(true, 5)).toBe(1024);
  expect(limitKibAfter(true, 50)).toBe(256);
  expect(limitKibAfter(true, 5)).toBe(1024);
  progress.probeFrom(1);
  expect(progress.appendBytes(1024 * 1024)).toBe(256 * 1024);
});
