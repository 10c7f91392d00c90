import { expect, test } from "vitest";
import { interpolate, interpolateDeep } from "./interpolate.ts";

test.each([`\${${" ".repeat(3000)}`, `\${env[${" ".repeat(3000)}x}`])("many spaces are not slow (%#)", (text) => {
  const before = process.cpuUsage();
  expect(interpolate(text, { node: {}, env: {} })).toBe(text);
  expect(process.cpuUsage(before).user).toBeLessThan(1_000_000);
});

test("spaces around a name are ignored", () => {
  expect(interpolate('${ A }${ env[ "A" ] }${env[ A]}', { node: {}, env: { A: "a" } })).toBe("aaa");
});

test("the strings of a task share one limit for the values that are inserted", () => {
  const env = { A: "a".repeat(128 * 1024) };
  expect(interpolate("${A}${A}", { node: {}, env })).toHaveLength(256 * 1024);
  expect(() => interpolateDeep(["${A}", "${A}", "${A}"], { node: {}, env })).toThrow("insert more than");
});
