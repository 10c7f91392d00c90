import { expect, test } from "vitest";
import { defaultSchedulerConfiguration, Resources } from "#core/model";
import { empty } from "#core/schema";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const registration = { submission: null, enforceIndex: false, jobModifyIndex: 0, trackedVersions: 6 };
const preserved = { preserveCounts: false, preserveResources: false };

/** Registers a service job with one allocation, which needs three quarters of a node. */
function run(region: ManualLeader, id: string, priority: number): void {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 3000, memoryMb: 100 }) })];
  const job = sampleJob({ id, priority, taskGroups: [sampleGroup({ count: 1, tasks })] });
  const evaluation = sampleEvaluation({ id: `eeeeeeee-0000-4000-8000-${id.padStart(12, "0")}`, jobId: id, priority });
  void region.propose({ name: "jobRegister", payload: { ...registration, ...preserved, job, evaluation } });
}

const live = ({ store }: ManualLeader, ...ids: readonly string[]) =>
  ids.map((id) => store.allocations.ofJob("default", id).filter((slot) => store.allocations.isLiveAt(slot)).length);

test("two high-priority jobs cannot both preempt the same allocation, no matter how slow the log is", async () => {
  const region = new ManualLeader(4);
  region.leader.lead(true);
  await region.nodes.register(sampleNode(1));
  await region.nodes.heartbeat(sampleNode(1).id, "s", "ready");
  const known = defaultSchedulerConfiguration();
  const configuration = { ...known, preemptionConfig: { ...known.preemptionConfig, serviceSchedulerEnabled: true } };
  void region.propose({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
  run(region, "1", 20);
  await region.clock.pass(0);
  expect(live(region, "1")).toEqual([1]);

  region.plans = "held";
  run(region, "2", 80);
  run(region, "3", 80);
  for (let step = 0; step < 20; step++) {
    region.release();
    await region.clock.pass(0);
  }
  const [low, ...high] = live(region, "1", "2", "3");
  expect(low).toBe(0);
  expect([0, 1].map((count) => high.filter((each) => each === count).length)).toEqual([1, 1]);
  expect(region.store.nodes.columns.usedCpuMhz.get(0)).toBe(3000);
  const waiting = [...region.store.openEvaluations()].filter(({ status }) => status === "blocked");
  expect(waiting.map(({ jobId }) => jobId)).toContain("1");
  expect(waiting).toHaveLength(2);
});
