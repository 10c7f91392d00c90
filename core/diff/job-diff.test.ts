import { expect, test } from "vitest";
import { jobDiff } from "#core/diff";
import { sampleJob } from "#test/models";

test("jobs with ten thousand different constraints are compared within seconds", () => {
  const constraints = (rTarget: string) =>
    Array.from({ length: 10_000 }, (_, at) => ({ lTarget: `\${meta.m${at}}`, operand: "=", rTarget }));
  const [old, current] = ["1", "2"].map((value) => sampleJob({ constraints: constraints(value) }));
  const startMs = performance.now();
  const objects = jobDiff(old ?? null, current ?? null, null).objects ?? [];
  expect(performance.now() - startMs).toBeLessThan(10_000);
  expect(new Set(objects.map(({ type }) => type))).toEqual(new Set(["Added", "Deleted"]));
  expect(objects).toHaveLength(20_000);
});
