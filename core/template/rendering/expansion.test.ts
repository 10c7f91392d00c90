import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { snapshotOf } from "../data/snapshot.ts";
import { parseTemplate } from "../dialects/go.ts";
import { defaultLimits } from "../session/limits.ts";
import { render } from "./render.ts";
import { host } from "./testing.ts";

const limits = { ...defaultLimits, stepsMax: 10_000, outputMax: 100_000 };

function lengthOf(call: string, characters: number): string | undefined {
  const template = orThrow(parseTemplate(`{{ $s := sprig_repeat ${characters} "a" }}{{ len (${call}) }}`));
  const pass = render(template, snapshotOf(new Map()), { host, limits });
  return pass.ok ? pass.value.output : pass.failure.message;
}

test.each([
  'split "" $s',
  'split "a" $s',
  'splitToMap "" "=" $s',
  'sprig_split "" $s',
  'sprig_splitList "" $s',
  'sprig_splitn "" -1 $s',
])("%s counts its parts as steps", (call) => {
  expect(lengthOf(call, 50_000)).toContain("more than 10000 steps");
});

test("a long text with few parts can be split", () => {
  expect(lengthOf('split "," $s', 50_000)).toBe("1");
});

test.each([
  'regexReplaceAll "a+" (sprig_repeat 1000 "$0") $s',
  'sprig_regexReplaceAll "a" $s $s',
  'sprig_regexReplaceAllLiteral "a" $s $s',
])("%s refuses a result that is too long", (call) => {
  expect(lengthOf(call, 1000)).toContain("the replaced text is too long");
});
