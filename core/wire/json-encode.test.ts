import { expect, test } from "vitest";
import { jsonText } from "./json-encode.ts";

test("a string is escaped as JSON demands, and line separators are escaped too", () => {
  const texts = Array.from({ length: 256 }, (_, code) => `a${String.fromCharCode(code)}b`).concat("", "\ud800", "😀");
  expect(texts.map(jsonText)).toEqual(texts.map((text) => JSON.stringify(text)));
  expect(jsonText("\u2028\u2029")).toBe('"\\u2028\\u2029"');
});
