import { expect, test } from "vitest";
import { err, orThrow } from "#core/base";
import { JobSummary, TaskGroupSummary } from "#core/model";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { createTelemetry } from "#core/telemetry";
import { systemClock, systemRandom } from "#cli/platform";
import { regionGauges } from "#server/telemetry";
import { sampleJob } from "#test/models";
import { MetricsPage } from "./metrics.ts";

const JOBS = 10_000;

test("a scrape of 10,000 jobs takes many short turns, and concurrent scrapes share it", async () => {
  const store = new Store();
  const summary = { web: empty(TaskGroupSummary, { running: 10 }) };
  for (let number = 0; number < JOBS; number++) {
    store.putJob(sampleJob({ id: `job-${number}` }));
    store.putSummary(empty(JobSummary, { namespace: "default", jobId: `job-${number}`, summary }));
  }
  const telemetry = orThrow(createTelemetry({}, "box", { clock: systemClock, random: systemRandom }));
  let [collections, readingsInTurn, mostInTurn, turns, isDone] = [0, 0, 0, 0, false];
  telemetry.metrics.addCollector(function* () {
    collections++;
    for (const each of regionGauges(store, { health: () => err("no_leader", "") }, telemetry.settings)) {
      mostInTurn = Math.max(mostInTurn, ++readingsInTurn);
      yield each;
    }
  });
  const countTurns = (): void => {
    [readingsInTurn, turns] = [0, turns + 1];
    if (!isDone) setImmediate(countTurns);
  };
  countTurns();
  const page = new MetricsPage(telemetry, true);
  const [first, second] = await Promise.all([page.read("prometheus"), page.read("prometheus")]);
  isDone = true;
  expect([collections, first === second]).toEqual([1, true]);
  expect(
    Array.from(first.body)
      .join("")
      .match(/^nomad_nomad_job_summary_running\{.*\} 10$/gm),
  ).toHaveLength(JOBS);
  expect(Math.max(...Array.from(first.body).map(({ length }) => length))).toBeLessThan(300_000);
  expect(mostInTurn).toBeLessThan(4 * JOBS);
  expect(turns).toBeGreaterThan(10);
});

test("without -dev, the Prometheus format is refused unless it is enabled", async () => {
  const telemetry = orThrow(createTelemetry({}, "box", { clock: systemClock, random: systemRandom }));
  expect(await new MetricsPage(telemetry, false).read("prometheus")).toMatchObject({ status: 415 });
});

function pageOfLongNames(): MetricsPage {
  const store = new Store();
  const counts = empty(TaskGroupSummary);
  const summary = Object.fromEntries(Array.from({ length: 5000 }, (_, at) => [`group-${at}`, counts]));
  for (const [namespace, id] of [
    ["a", "x".repeat(1000)],
    ["b", "web"],
  ] as const) {
    store.putJob(sampleJob({ namespace, id }));
    store.putSummary(empty(JobSummary, { namespace, jobId: id, summary }));
  }
  let nowMs = 0;
  // Every look at this clock takes ten times as long as the one before, so no answer is reused.
  const clock = { ...systemClock, monotonicMs: () => (nowMs = nowMs * 10 + 1) };
  const settings = { prefix_filter: ["+nomad.nomad.job_summary.lost"], filter_default: false };
  const telemetry = orThrow(createTelemetry(settings, "box", { clock, random: systemRandom }));
  telemetry.metrics.addCollector(() => regionGauges(store, { health: () => err("no_leader", "") }, telemetry.settings));
  return new MetricsPage(telemetry, true);
}

test("long names neither inflate the answer nor displace the jobs of another namespace", async () => {
  const lines = Array.from((await pageOfLongNames().read("prometheus")).body)
    .join("")
    .split("\n");
  const countOf = (namespace: string) => lines.filter((line) => line.includes(`namespace="${namespace}"`)).length;
  expect([countOf("a"), countOf("b")]).toEqual([2500, 5000]);
});

test("a reader that stalls does not keep its answer in memory beside many newer ones", async () => {
  const page = pageOfLongNames();
  const stalled = (await page.read("prometheus")).body[Symbol.iterator]();
  for (let scrapes = 0; scrapes < 4; scrapes++) {
    expect(stalled.next().done).toBe(false);
    await page.read("prometheus");
  }
  expect(() => stalled.next()).toThrow("cut off");
});
