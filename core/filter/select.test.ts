import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { ServiceRegistration } from "#core/model";
import { empty } from "#core/schema";
import { compileFilter } from "./mod.ts";

const rows = Array.from({ length: 1000 }, (_, at) => empty(ServiceRegistration, { address: `10.0.0.${at}` }));
const matching = (pattern: string) => orThrow(compileFilter(ServiceRegistration, `Address matches "${pattern}"`));

test("the rows of a selection share one limit", () => {
  expect(orThrow(matching("99$").select(rows))).toHaveLength(10);
  expect(orThrow(matching("x".repeat(300)).select(rows))).toEqual([]);
  const slow = matching("(?:.*){1000}b");
  expect(slow.select(rows.slice(0, 2)).ok).toBe(true);
  expect(JSON.stringify(slow.select(rows))).toContain("too long for so many rows");
});
