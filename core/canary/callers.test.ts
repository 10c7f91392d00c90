import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import { type CallerReading, checkStep, emptyTally, startState, type VersionReading } from "./mod.ts";
import { fresh, plan } from "./transcript.ts";
import { Window } from "./window.ts";

const state = startState(plan, 0);

function version(completed: number, errors = 0, more: Partial<VersionReading> = {}): VersionReading {
  return { ...fresh, started: completed, completed, errors, latencies: [[12, 1, completed]], ...more };
}

function reading(id: string, canary: VersionReading, stable: VersionReading): CallerReading {
  return { id, process: "1", appliedPercent: 5, refusal: undefined, canary, stable };
}

/** Checks a window with one reading per second, which begins with all counters at zero. */
function check(seconds: number, at: (second: number) => readonly CallerReading[]): ReturnType<typeof checkStep> {
  const window = new Window(emptyTally);
  for (let second = 0; second <= seconds; second++) window.add(at(second), second * 1000);
  return checkStep(window.callers, state);
}

describe("requests without an answer", () => {
  test("count as failures when they have waited longer than a normal answer takes", () => {
    const hanging = (second: number): VersionReading => ({ ...fresh, started: second * 20, active: second * 20 });
    const found = check(27, (second) => [reading("web", hanging(second), version(second * 380))]);
    expect([found.verdict, found.reason]).toEqual([
      "fail",
      "440 of 440 failed (440 without an answer): at least 1 % rather than 0.1 %",
    ]);
  });

  test("count as failures when their callers stopped waiting", () => {
    const given = (second: number): VersionReading => version(second * 10, 0, { started: second * 20, active: 3 });
    expect(check(10, (second) => [reading("web", given(second), version(second * 380))])).toMatchObject({
      verdict: "fail",
      canary: { completed: 197, errors: 97, unanswered: 97 },
    });
  });

  test("do not count as failures while they are recent, or while stable's answers take as long", () => {
    const young = (second: number): VersionReading =>
      version(second * 100, 0, { started: second * 100 + 40, active: 40 });
    expect(check(10, (second) => [reading("web", young(second), version(second * 380))])).toMatchObject({
      verdict: "pass",
      canary: { unanswered: 0 },
    });
    const slow = (perSecond: number, second: number): VersionReading => {
      const active = Math.min(second, 8) * perSecond;
      const completed = second * perSecond - active;
      return { ...version(completed, 0, { started: second * perSecond, active }), latencies: [[8000, 100, completed]] };
    };
    expect(check(40, (second) => [reading("web", slow(50, second), slow(380, second))])).toMatchObject({
      verdict: "pass",
      canary: { unanswered: 0 },
    });
  });

  test("count as failures after a minute even if stable is slow and the readings are not on whole seconds", () => {
    const window = new Window(emptyTally);
    const slow = (count: number): VersionReading => ({ ...version(count), latencies: [[8000, 100, count]] });
    for (let at = 0; at <= 120; at++) {
      const hanging = { ...fresh, started: at * 20, active: at * 20 };
      window.add([reading("web", hanging, slow(at * 380))], at * 1007);
    }
    expect(window.canary.unanswered).toBe(1200);
  });
});

describe("several callers", () => {
  test("a version that is broken for only one caller fails, and the reason names that caller", () => {
    const found = check(10, (second) => [
      reading("admin", version(second, second), version(second * 20)),
      reading("shop", version(second * 400), version(second * 400)),
      reading("web", version(second * 400), version(second * 400)),
    ]);
    expect(found).toMatchObject({
      verdict: "fail",
      reason: "for admin: 10 of 10 failed: at least 1 % rather than 0.1 %",
      failingCallers: ["admin"],
    });
  });

  test("a caller with the same error rate for both versions does not count against the new one", () => {
    const found = check(60, (second) => [
      reading("admin", version(second * 10, second * 3), version(second * 190, second * 57)),
      reading("web", version(second * 400), version(second * 400)),
      reading("shop", version(second * 400), version(second * 400)),
    ]);
    expect(found.failingCallers).toEqual([]);
  });

  test("with ten callers, a version as good as stable still fails in at most 2 of 200 rollouts", () => {
    const random = new Prng(3);
    const drawn = (requests: number): number =>
      Array.from({ length: requests }, () => random.below(1000)).filter((each) => each === 0).length;
    let failed = 0;
    for (let rollout = 0; rollout < 200; rollout++) {
      const errors = Array.from({ length: 10 }, () => 0);
      const isFailed = Array.from({ length: 10 }, (_, at) => at + 1).some((look) => {
        const callers = errors.map((_, at) => {
          errors[at] = (errors[at] ?? 0) + drawn(50);
          const tally = (completed: number, count: number): typeof emptyTally => ({
            ...emptyTally,
            completed,
            errors: count,
          });
          return { id: String(at), canary: tally(look * 50, errors[at] ?? 0), stable: tally(look * 950, look) };
        });
        return checkStep(callers, state).failingCallers.length > 0;
      });
      if (isFailed) failed++;
    }
    expect(failed).toBeLessThanOrEqual(2);
  });
});
