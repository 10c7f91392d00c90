import { expect, test, vi } from "vitest";
import { orThrow } from "#core/base";
import { nextCron, parseCron } from "./cron.ts";

const after = { year: 2026, month: 2, day: 20, hour: 0, minute: 0, second: 0 };

test("an expression that never matches is tried on only one month of each kind", () => {
  const expression = orThrow(parseCron("0 0 31 2,4,6,9,11 *"));
  const matchesDay = vi.fn(expression.matchesDay);
  expect(nextCron({ ...expression, matchesDay }, after)).toBeUndefined();
  expect(matchesDay.mock.calls.length).toBeLessThan(1000);
});

test.each([
  ["0 0 29 2 *", [2028, 2, 29]],
  ["0 0 * 2 1#5", [2044, 2, 29]],
  // The first month is searched only from its twentieth day, which says nothing about the next one of its kind.
  ["0 0 0 5 2 * 2026,2037", [2037, 2, 5]],
])("%s next matches on %j", (text, [year, month, day]) => {
  expect(nextCron(orThrow(parseCron(text)), after)).toMatchObject({ year, month, day });
});
