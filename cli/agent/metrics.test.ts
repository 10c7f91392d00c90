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
  expect(first.parts.join("").match(/^nomad_nomad_job_summary_running\{.*\} 10$/gm)).toHaveLength(JOBS);
  expect(Math.max(...first.parts.map(({ length }) => length))).toBeLessThan(300_000);
  expect(mostInTurn).toBeLessThan(4 * JOBS);
  expect(turns).toBeGreaterThan(10);
});

test("without -dev, the Prometheus format is refused unless it is enabled", async () => {
  const telemetry = orThrow(createTelemetry({}, "box", { clock: systemClock, random: systemRandom }));
  expect(await new MetricsPage(telemetry, false).read("prometheus")).toMatchObject({ status: 415 });
});
