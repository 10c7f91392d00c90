import { describe, expect, test } from "vitest";
import { empty } from "#core/schema";
import { nextReschedule, RescheduleEvent, ReschedulePolicy, rescheduleEventsAfter } from "./mod.ts";

const SECOND_NS = 1e9;

function policy(known: Partial<ReschedulePolicy>): ReschedulePolicy {
  return empty(ReschedulePolicy, { delayNs: 5 * SECOND_NS, delayFunction: "constant", unlimited: true, ...known });
}

/**
 * Simulates repeated failures, and returns the delay in seconds after each. Attempt `n` runs for `runsForSeconds[n]`
 * seconds before it fails.
 */
function delays(of: ReschedulePolicy, attempts: number, runsForSeconds: readonly number[] = []): (number | "none")[] {
  let events: readonly RescheduleEvent[] = [];
  let nowMs = 1_700_000_000_000;
  return Array.from({ length: attempts }, (_, at) => {
    nowMs += (runsForSeconds[at] ?? 0) * 1000;
    const next = nextReschedule(of, events, nowMs);
    if (!next) return "none";
    nowMs += next.delayNs / 1e6;
    const event = empty(RescheduleEvent, { rescheduleTimeMs: nowMs, delayNs: next.delayNs });
    events = rescheduleEventsAfter(of, events, event);
    return next.delayNs / SECOND_NS;
  });
}

describe("the delay before the next attempt", () => {
  test("stays the same, doubles, or grows like the Fibonacci numbers, up to max_delay", () => {
    const grows = { maxDelayNs: 60 * SECOND_NS };
    expect(delays(policy({}), 4)).toEqual([5, 5, 5, 5]);
    expect(delays(policy({ delayFunction: "exponential", ...grows }), 6)).toEqual([5, 10, 20, 40, 60, 60]);
    expect(delays(policy({ delayFunction: "fibonacci", ...grows }), 8)).toEqual([5, 5, 10, 15, 25, 40, 60, 60]);
  });

  test("is reset after the allocation has run for longer than max_delay", () => {
    const grows = { maxDelayNs: 20 * SECOND_NS };
    const runs = [0, 0, 0, 0, 25];
    expect(delays(policy({ delayFunction: "exponential", ...grows }), 7, runs)).toEqual([5, 10, 20, 20, 5, 10, 20]);
    const fibonacci = [0, 0, 0, 0, 0, 25];
    expect(delays(policy({ delayFunction: "fibonacci", ...grows }), 9, fibonacci)).toEqual([
      5, 5, 10, 15, 20, 5, 5, 10, 15,
    ]);
  });
});

describe("the number of attempts", () => {
  const limited = { unlimited: false, attempts: 2, intervalNs: 60 * SECOND_NS };

  test("is limited within the interval, and older attempts do not count", () => {
    expect(delays(policy(limited), 3)).toEqual([5, 5, "none"]);
    expect(delays(policy(limited), 4, [0, 0, 70])).toEqual([5, 5, 5, 5]);
  });

  test("is zero if the policy allows none or is missing, as for system jobs", () => {
    expect(delays(policy({ unlimited: false }), 1)).toEqual(["none"]);
    expect(nextReschedule(null, [], 0)).toBeUndefined();
  });

  test("may be unlimited, but an allocation remembers only the last five", () => {
    let events: readonly RescheduleEvent[] = [];
    for (let at = 0; at < 9; at++)
      events = rescheduleEventsAfter(policy({}), events, empty(RescheduleEvent, { prevAllocId: String(at) }));
    expect(events.map(({ prevAllocId }) => prevAllocId)).toEqual(["4", "5", "6", "7", "8"]);
  });
});
