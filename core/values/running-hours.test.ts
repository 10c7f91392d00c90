import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { RunningHours } from "#core/values";

test.each([
  ["30 9 * * MON-FRI *", "0 16", "2026-03-27T09:29:59+01:00", false],
  ["30 9 * * MON-FRI *", "0 16", "2026-03-27T09:30:00+01:00", true],
  ["30 9 * * MON-FRI *", "0 16", "2026-03-27T15:59:59+01:00", true],
  ["30 9 * * MON-FRI *", "0 16", "2026-03-27T16:00:00+01:00", false],
  ["30 9 * * MON-FRI *", "0 16", "2026-03-28T12:00:00+01:00", false],
  ["30 9 * * MON-FRI *", "0 16", "2026-03-30T09:30:00+02:00", true],
  ["0 22 * * FRI", "0 6", "2026-03-28T05:00:00+01:00", true],
  ["0 0 * * FRI", "0 0", "2026-03-27T23:59:00+01:00", true],
  ["10 * * * *", "20 *", "2026-03-27T07:15:00+01:00", true],
  ["10 * * * *", "20 *", "2026-03-27T07:25:00+01:00", false],
  ["30 18 * * *", "* 0-18", "2026-03-27T21:00:00+01:00", false],
  ["59 18 * * *", "* 0-18", "2026-03-27T21:00:00+01:00", true],
  ["0 22 31 12 * 2026", "0 6", "2027-01-01T05:00:00+01:00", true],
  ["0 0 1 1 * 2027", "0 6", "2027-01-01T00:00:00+01:00", true],
  ["0 22 * * SAT", "30 2", "2026-03-30T02:29:00+02:00", true],
  ["* 2 * 3 0L", "0 16", "2026-03-29T12:00:00+02:00", false],
  ["0 9 * * * 2020", "0 16", "2026-03-27T12:00:00+01:00", false],
])("the hours from %j to %j in Berlin include %s: %s", (start, end, time, isIncluded) => {
  expect(orThrow(RunningHours.parse(start, end, "Europe/Berlin")).includes(Date.parse(time))).toBe(isIncluded);
});

test.each([
  ["start", "0 30 9 * * * *", "0 16", "UTC"],
  ["end", "30 9 * * *", "16", "UTC"],
  ["end", "30 9 * * *", "0 24", "UTC"],
  ["timezone", "30 9 * * *", "0 16", "Berlin"],
])("an error in %s names that field", (field, start, end, zone) => {
  expect(() => orThrow(RunningHours.parse(start, end, zone))).toThrow(new RegExp(`^${field}`));
});
