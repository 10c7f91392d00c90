import { expect, test } from "vitest";
import { Progress } from "./progress.ts";

function windowAfter(appendMs: number, heartbeatMs: number): number {
  const progress = new Progress("follower", 1, 0);
  progress.accepted(progress.sent(0, 1, 0), 1, appendMs);
  progress.heartbeatAnswered(heartbeatMs);
  return progress.window(2, 16);
}

test("a follower on a LAN has two appends in flight, even if it answers a heartbeat late", () => {
  expect(windowAfter(2, 40)).toBe(2);
});

test("a distant follower has more appends in flight", () => {
  expect(windowAfter(50, 40)).toBe(5);
});
