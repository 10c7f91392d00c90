import { expect, test } from "vitest";
import { ok } from "#core/base";
import { RequestMeter } from "#core/progressive";
import type { EnvoyAdmin } from "#integrations/envoy-admin";
import { readStatistics, type Statistics, versionReading } from "./statistics.ts";

function readingWith(totals: readonly unknown[]) {
  const stats = [{ histograms: { details: [{ name: "upstream_rq_time", totals }] } }];
  return versionReading({ stats } as Statistics, (name) => name);
}

test("a bin that is not made of numbers does not reach the report of a proxy", () => {
  const meter = new RequestMeter();
  meter.add(readingWith([]), readingWith([]), 0);
  meter.add(readingWith([{ lower_bound: { toString: 1 }, width: 1, count: 1 }]), readingWith([]), 1_000);
  expect(meter.take().canary.latenciesMs).toEqual([]);
});

test("a histogram has a limited number of bins", () => {
  const totals = Array.from({ length: 3_000 }, (_, at) => ({ lower_bound: at, width: 1, count: 1 }));
  expect(readingWith(totals).latencies).toHaveLength(2_000);
});

const adminWith = (answer: unknown) => ({ json: () => Promise.resolve(ok(answer)) }) as unknown as EnvoyAdmin;

test("statistics of the wrong shape are left out", async () => {
  const bin = { lower_bound: 1, width: 1, count: 1 };
  const details = [null, { name: 1, totals: [] }, { name: "h", totals: [null, { ...bin, count: -1 }, bin] }];
  const stats = [null, { name: "a", value: "1" }, { name: {}, value: 1 }, { name: "b", value: 2 }];
  expect(await readStatistics(adminWith({ stats: [...stats, { histograms: { details } }] }), "c")).toEqual(
    ok({ stats: [{ name: "b", value: 2 }, { histograms: { details: [{ name: "h", totals: [bin] }] } }] }),
  );
});

test.each([
  ["no list", null],
  ["too many counters", { stats: Array.from({ length: 100 }, () => ({ name: "a", value: 1 })) }],
  [
    "too many histograms",
    { stats: [{ histograms: { details: Array.from({ length: 100 }, () => ({ name: "h", totals: [] })) } }] },
  ],
])("an answer with %s for two clusters is a failure", async (_, answer) => {
  expect((await readStatistics(adminWith(answer), "(a|b)", 2)).ok).toBe(false);
});
