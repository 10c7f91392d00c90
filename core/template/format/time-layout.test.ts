import { expect, test } from "vitest";
import { parseTime } from "./time-layout.ts";

test("parsing with a layout of many short numbers does not try every way to split the input", () => {
  expect(parseTime("3".repeat(60), `${"1".repeat(90)}x`)).toContain("cannot parse");
});

test("parses a time whose fields have no separators", () => {
  expect(parseTime("20060102150405.000Z07:00", "20260304050607.250Z")).toEqual(
    parseTime("2006-1-2 3:4:5", "2026-3-4 5:6:7.25"),
  );
});

test.each([
  ["2006 002", "2024 060", "2024-02-29"],
  ["2006 __2", "2026  60", "2026-03-01"],
  ["2006-01-02 002", "2024-12-31 366", "2024-12-31"],
])("the layout %s reads the day of the year in %s", (layout, text, date) => {
  expect(parseTime(layout, text)).toEqual(parseTime("2006-01-02", date));
});

test.each([
  ["2006 002", "2026 000"],
  ["2006 002", "2026 366"],
  ["2006-01 002", "2026-01 060"],
])("the layout %s refuses the day of the year in %s", (layout, text) => {
  expect(parseTime(layout, text)).toContain("out of range");
});

test("a fraction after a comma and an offset with seconds are parsed", () => {
  const moment = { seconds: 86_400 - 3723, nanoseconds: 250_000_000, offsetSeconds: 3723 };
  expect(parseTime("2006-01-02 15:04:05,000 -07:00:00", "1970-01-02 00:00:00,250 +01:02:03")).toMatchObject(moment);
});
