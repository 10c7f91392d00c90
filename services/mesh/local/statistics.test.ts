import { expect, test } from "vitest";
import { RequestMeter } from "#core/progressive";
import { type Statistics, versionReading } from "./statistics.ts";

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
