import { expect, test } from "vitest";
import { AllocMetric, Evaluation, Resources } from "#core/model";
import { empty } from "#core/schema";
import { encodeBinary } from "#core/wire";
import { sampleJob } from "#test/models";
import type { Ask } from "./ask.ts";
import { blockedEvaluation } from "./blocked.ts";
import { MetricBuilder } from "./metric.ts";
import type { Decision } from "./schedule.ts";

test("a metric stays small, however many datacenters and classes the nodes name", () => {
  const builder = new MetricBuilder("default");
  for (let node = 0; node < 5000; node++) {
    builder.available(`dc${node}`);
    builder.refused({ kind: "filtered", reason: "kernel" } as Parameters<MetricBuilder["refused"]>[0], `class${node}`);
  }
  const metric = builder.finish({ group: sampleJob().taskGroups?.[0] } as Ask);
  expect(metric).toMatchObject({ nodesEvaluated: 5000, nodesFiltered: 5000, constraintFiltered: { kernel: 5000 } });
  expect(Object.keys(metric.nodesAvailable ?? {})).toHaveLength(100);
  expect(Object.keys(metric.classFiltered ?? {})).toHaveLength(100);
});

test("the evaluation of a job with thousands of groups that find no room fits into a log entry", () => {
  const metric = empty(AllocMetric, { nodesEvaluated: 1, constraintFiltered: { ["x".repeat(700)]: 1 } });
  const failures = new Map(Array.from({ length: 3000 }, (_, at) => [`group-${at}`, metric]));
  const decision = { failures, classEligibility: new Map(), escapesClass: false } as unknown as Decision;
  const blocked = blockedEvaluation(empty(Evaluation), decision, { id: "b", snapshotIndex: 1, nowMs: 1 });
  expect(encodeBinary(Evaluation, blocked as Evaluation).length).toBeLessThan(300_000);
  expect(Object.keys(blocked?.failedTgAllocs ?? {})).toHaveLength(3000);
  expect(blocked?.failedTgAllocs?.["group-0"]).toEqual(metric);
  expect(blocked?.failedTgAllocs?.["group-2999"]).toMatchObject({ nodesEvaluated: 1, constraintFiltered: null });
});

test("an evaluation can be written, however many resources are missing in total", () => {
  const most = Number.MAX_SAFE_INTEGER;
  const main = empty(Resources, { cpu: -most, cores: most, memoryMb: most });
  const failures = new Map([["web", empty(AllocMetric, { coalescedFailures: 2, resourcesExhausted: { main } })]]);
  const decision = { failures, classEligibility: new Map(), escapesClass: false } as unknown as Decision;
  const blocked = blockedEvaluation(empty(Evaluation), decision, { id: "b", snapshotIndex: 1, nowMs: 1 });
  expect(() => encodeBinary(Evaluation, blocked as Evaluation)).not.toThrow();
});
