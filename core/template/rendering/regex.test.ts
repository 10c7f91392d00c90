import { describe, expect, test } from "vitest";
import { snapshotOf } from "../data/snapshot.ts";
import { parseTemplate } from "../dialects/go.ts";
import { defaultLimits } from "../session/limits.ts";
import { render } from "./render.ts";
import { host } from "./testing.ts";

/**
 * Measures how much processor time a template takes. Unlike elapsed time, this does not depend on how busy the machine
 * is.
 */
function cost(source: string): number {
  const template = parseTemplate(source);
  if (!template.ok) throw new Error(template.failure.message);
  const limits = { ...defaultLimits, stepsMax: Number.MAX_SAFE_INTEGER };
  const before = process.cpuUsage();
  const pass = render(template.value, snapshotOf(new Map()), { host, limits });
  const used = process.cpuUsage(before);
  if (!pass.ok) throw new Error(pass.failure.message);
  return (used.user + used.system) / 1000;
}

const patterns = [
  "(a*)*b",
  "(a|aa)+$",
  "(a+a+)+b",
  "^(([a-z])+.)+[A-Z]([a-z])+$",
  "(a|a|a|a|a|a|a|a)*b",
  "(.*)(.*)(.*)(.*)b",
];

describe("a pattern that is very slow in a backtracking engine", () => {
  test.each(patterns)("%s takes time in proportion to the length of the text", (pattern) => {
    const run = (length: number): number => cost(`{{ regexMatch "${pattern}" (sprig_repeat ${length} "a") }}`);
    run(1000);
    // The text is ten times as long. The factor 40 leaves room for noise; a quadratic engine would take 100 times as
    // long.
    expect(run(100_000)).toBeLessThan(40 * Math.max(5, run(10_000)));
  });

  test("stops at the step limit if each match has to scan the rest of the input", () => {
    const template = parseTemplate(`{{ regexReplaceAll "a(.*b)?" "x" (sprig_repeat 100000 "a") }}`);
    if (!template.ok) throw new Error(template.failure.message);
    const pass = render(template.value, snapshotOf(new Map()), { host });
    expect(pass.ok ? "rendered" : pass.failure.message).toContain("the template took more than 2000000 steps");
  });

  test("look-around and back-references are refused with a reason", () => {
    for (const pattern of ["(?=a)", "(?<!a)", String.raw`(a)\\1`]) {
      const template = parseTemplate(`{{ regexMatch "${pattern}" "a" }}`);
      if (!template.ok) throw new Error(template.failure.message);
      const pass = render(template.value, snapshotOf(new Map()), { host });
      expect(pass.ok ? "rendered" : pass.failure.message).toContain("error parsing regexp: invalid");
    }
  });
});

test("a template pays for the size of each pattern that it compiles", () => {
  const template = parseTemplate(`{{ range loop 10 }}{{ regexMatch "(?:abcdefghij){1000}" "" }}{{ end }}`);
  if (!template.ok) throw new Error(template.failure.message);
  const pass = render(template.value, snapshotOf(new Map()), { host, limits: { ...defaultLimits, stepsMax: 5000 } });
  expect(pass.ok ? "rendered" : pass.failure.message).toContain("more than 5000 steps");
});
