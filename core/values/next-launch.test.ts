import { describe, expect, it, vi } from "vitest";
import { nextLaunchMs, parseCron } from "./mod.ts";
import { ZoneClock } from "./time-zone.ts";

function next(spec: string, zone: string, after: string): string | undefined {
  const parsed = parseCron(spec);
  if (!parsed.ok) throw new Error(parsed.failure.message);
  const ms = nextLaunchMs([parsed.value], zone, Date.parse(after));
  return ms === undefined ? undefined : new Date(ms).toISOString();
}

describe("the next launch of a cron expression", () => {
  it("uses the local time of its time zone", () => {
    expect(next("0 9 * * *", "UTC", "2026-03-01T10:00:00Z")).toBe("2026-03-02T09:00:00.000Z");
    expect(next("0 9 * * *", "Europe/Madrid", "2026-01-01T10:00:00Z")).toBe("2026-01-02T08:00:00.000Z");
    expect(next("0 9 * * *", "America/New_York", "2026-07-01T10:00:00Z")).toBe("2026-07-01T13:00:00.000Z");
  });

  it("is left out if a clock change skips its time", () => {
    expect(next("0 9 * * *", "Europe/Madrid", "2026-03-28T12:00:00Z")).toBe("2026-03-29T07:00:00.000Z");
    expect(next("30 2 * * *", "Europe/Madrid", "2026-03-28T12:00:00Z")).toBe("2026-03-30T00:30:00.000Z");
    expect(next("*/20 * * * *", "Europe/Madrid", "2026-03-29T00:40:00Z")).toBe("2026-03-29T01:00:00.000Z");
  });

  it("is not searched for until 2099 if a clock change skips its time every year", () => {
    using readings = vi.spyOn(ZoneClock.prototype, "momentsOf");
    expect(next("* * 2 * 3 0#2 *", "America/New_York", "2026-01-01T00:00:00Z")).toBeUndefined();
    expect(readings.mock.calls.length).toBeLessThan(50);
    expect(next("30 2 8 3 *", "America/New_York", "2026-01-01T00:00:00Z")).toBe("2027-03-08T07:30:00.000Z");
  });

  it("happens twice if a clock change repeats its time", () => {
    const launches = (spec: string, after: string, count: number) =>
      Array.from({ length: count }, () => (after = next(spec, "Europe/Madrid", after) as string).slice(5, 16));
    expect(launches("30 2 * * *", "2026-10-24T12:00:00Z", 3)).toEqual(["10-25T00:30", "10-25T01:30", "10-26T01:30"]);
    expect(launches("0 0,3 * * *", "2026-10-24T12:00:00Z", 3)).toEqual(["10-24T22:00", "10-25T02:00", "10-25T23:00"]);
    const hours = ["10-25T00:00", "10-25T00:30", "10-25T01:00", "10-25T01:30", "10-25T02:00", "10-25T02:30"];
    expect(launches("*/30 * * * *", "2026-10-24T23:59:00Z", 6)).toEqual(hours);
  });

  it("does not exist once the last year of the expression has passed", () => {
    expect(next("0 0 1 1 * 2020", "UTC", "2026-01-01T00:00:00Z")).toBeUndefined();
  });

  it("does not exist in an unknown time zone", () => {
    expect(next("0 9 * * *", "Europe/Madird", "2026-03-01T10:00:00Z")).toBeUndefined();
  });

  it("takes little time to find, even if it is years away or never comes", () => {
    const rare = [
      `0 0 ${Array<string>(120).fill("31W").join(",")} 2,4,6,9,11 *`,
      "0 0 30 2 *",
      "* * 2 ? 3 0L *", // the hour that is skipped when summer time begins
    ];
    const startMs = performance.now();
    for (let round = 0; round < 5; round++)
      for (const spec of rare) expect(next(spec, "Europe/Madrid", "2026-01-01T00:00:00Z")).toBeUndefined();
    expect(performance.now() - startMs).toBeLessThan(3000);
  });
});
