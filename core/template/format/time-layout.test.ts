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
