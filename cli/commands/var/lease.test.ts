import { expect, onTestFinished, test, vi } from "vitest";
import { Variable } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { Lease } from "./lease.ts";

test.each([
  [14_000, false],
  [15_000, true],
])("a lock of 15 seconds that was granted after %i ms has expired: %s", (delayMs, hasExpired) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const askedAtMs = performance.now();
  vi.advanceTimersByTime(delayMs);
  const held = empty(Variable, { lock: { id: "a", ttl: "15s", lockDelay: "1s" } });
  expect(new Lease({} as Context, held, askedAtMs).hasExpired).toBe(hasExpired);
});
