import { expect, test, vi } from "vitest";
import { uuidFrom } from "#core/base";
import type { Job } from "#core/model";
import { attachQuota, ManualLeader, putQuota, sampleEvaluation, sampleNode, sizedJob } from "#test/models";

const registration = { submission: null, enforceIndex: false, jobModifyIndex: 0, trackedVersions: 6 };
const preserved = { preserveCounts: false, preserveResources: false };

async function limitedTo(memoryMb: number): Promise<ManualLeader> {
  const region = new ManualLeader(4);
  region.leader.lead(true);
  await region.nodes.register(sampleNode(1));
  await region.nodes.heartbeat(sampleNode(1).id, "s", "ready");
  for (const command of [putQuota({ memoryMb }), attachQuota(), attachQuota("other")]) await region.propose(command);
  return region;
}

function register(region: ManualLeader, job: Job): void {
  const { id: jobId, namespace, priority } = job;
  const evaluation = sampleEvaluation({ id: uuidFrom(region.random), jobId, namespace, priority });
  void region.propose({ name: "jobRegister", payload: { ...registration, ...preserved, job, evaluation } });
}

async function settle(region: ManualLeader, ...jobs: readonly Job[]): Promise<void> {
  for (const job of jobs) register(region, job);
  for (let step = 0; step < 15; step++) {
    await region.clock.pass(0);
    region.release();
  }
}

/** Returns the id of the job of each live allocation. */
function running({ store: { allocations } }: ManualLeader): string[] {
  return allocations.ofNode(0).flatMap((slot) => (allocations.isLiveAt(slot) ? [allocations.jobAt(slot).id] : []));
}

const single = (id: string, job: Partial<Job> = {}): Job => sizedJob(1, {}, { id, ...job });

test("simultaneous plans of two namespaces cannot use the same part of their quota", async () => {
  const region = await limitedTo(300);
  region.plans = "held";
  await settle(region, sizedJob(2), sizedJob(2, {}, { namespace: "other" }), single("third"));
  expect(running(region)).toHaveLength(3);
});

test("a waiting job cannot take the quota that an update frees for a moment", async () => {
  const region = await limitedTo(300);
  // Each group is placed by a log entry of its own, so the waiting job is scheduled between them.
  const taskGroups = ["a", "b", "c"].flatMap((name) => sizedJob(1, {}, {}, { name }).taskGroups ?? []);
  await settle(region, single("web", { taskGroups }));
  await settle(region, single("waiting", { priority: 90 }));
  region.plans = "held";
  await settle(region, single("web", { taskGroups, meta: { release: "2" } }));
  expect([running(region), region.store.allocations.size]).toEqual([["web", "web", "web"], 6]);
});

test("an update stops nothing if its quota is lowered while the scheduler works on it", async () => {
  const region = await limitedTo(200);
  await settle(region, single("web"));
  const { quotas } = region.store;
  const generous = quotas.of("default");
  await region.propose(putQuota({ memoryMb: 100 }));
  register(region, sizedJob(1, { memoryMb: 200 }));
  // Only the first lookup returns the old limit. The scheduler makes that lookup, and the plan check sees the new
  // limit.
  vi.spyOn(quotas, "of").mockReturnValueOnce(generous);
  await settle(region);
  expect([running(region), region.store.allocations.size]).toEqual([["web"], 1]);
  expect(region.store.openEvaluations()).toMatchObject([{ status: "blocked", quotaNeeded: { memory: 100 } }]);
});

test("the end of an allocation wakes only the waiting job with the highest priority", async () => {
  const region = await limitedTo(100);
  await settle(region, single("web"));
  await settle(region, single("a"), single("b", { priority: 70 }), single("c"));
  const before = region.store.lastIndex;
  await settle(region, sizedJob(0));
  await region.clock.pass(1000);
  expect(running(region)).toEqual(["b"]);
  expect(region.store.openEvaluations().filter(({ modifyIndex }) => modifyIndex <= before)).toHaveLength(2);
});

test("the next job gets the quota if the one that was woken finds no node", async () => {
  const region = await limitedTo(50);
  await settle(region, sizedJob(1, { cpu: 9000 }, { priority: 90 }), single("next"));
  await region.propose(putQuota({ memoryMb: 100 }));
  await region.clock.pass(1000);
  expect(running(region)).toEqual(["next"]);
});

test.each([
  ["the limit is raised", putQuota({ memoryMb: 200 })],
  ["the namespace loses its quota", attachQuota("default", "")],
  ["the other namespace leaves the quota", attachQuota("other", "")],
])("a waiting job runs when %s, even if the region has no leader at that moment", async (_what, command) => {
  for (const isLeading of [true, false]) {
    const region = await limitedTo(100);
    await settle(region, single("first", { namespace: "other" }));
    await settle(region, single("second"));
    expect(region.store.openEvaluations()).toMatchObject([{ status: "blocked", quotaLimitReached: "team" }]);
    region.leader.lead(isLeading);
    await region.propose(command);
    region.leader.lead(true);
    await settle(region);
    expect(running(region)).toEqual(["first", "second"]);
  }
});
