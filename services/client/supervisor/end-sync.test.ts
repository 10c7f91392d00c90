import { expect, onTestFinished, test, vi } from "vitest";
import { EndSync } from "./end-sync.ts";

test("nothing is synced for an agent that releases a run in time and lives on", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const sync = new EndSync({ directory: "/missing/state/supervisor", runs: "/missing/state/supervisor/runs" });
  const syncsAfter = (delayMs: number, hasAgent: boolean): boolean => {
    vi.advanceTimersByTime(delayMs);
    void sync.advance({ hasAgent });
    return sync.isBusy;
  };
  sync.ended("taken");
  expect(syncsAfter(900, true)).toBe(false);
  sync.released("taken");
  expect(syncsAfter(2_000, true)).toBe(false);
  expect(syncsAfter(4_000, false)).toBe(false);
  sync.ended("left");
  expect(syncsAfter(1_000, true)).toBe(true);
});
