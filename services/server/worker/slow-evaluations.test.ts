import { expect, test, vi } from "vitest";
import { uuidFrom } from "#core/base";
import type { Job } from "#core/model";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleNode, sizedJob } from "#test/models";

const registration = { submission: null, enforceIndex: false, jobModifyIndex: 0, trackedVersions: 6 };
const preserved = { preserveCounts: false, preserveResources: false };

/** Returns a region whose clock advances whenever it is read, so that every step of the scheduler takes time. */
async function slowRegion(nodes: number, readingMs: number, workers = 1): Promise<ManualLeader> {
  const region = new ManualLeader(workers);
  region.leader.lead(true);
  for (let number = 1; number <= nodes; number++) {
    await region.nodes.register(sampleNode(number));
    await region.nodes.heartbeat(sampleNode(number).id, "s", "ready");
  }
  let nowMs = region.clock.monotonicMs();
  region.clock.monotonicMs = () => (nowMs += readingMs);
  return region;
}

/** Registers a job, and returns a function that reads the status of its evaluation. */
function register(region: ManualLeader, job: Job): () => string | undefined {
  const evaluation = sampleEvaluation({ id: uuidFrom(region.random), jobId: job.id, type: job.type });
  void region.propose({ name: "jobRegister", payload: { ...registration, ...preserved, job, evaluation } });
  return () => region.store.evaluations.get(evaluation.id)?.status;
}

function slowJob(id: string): Job {
  const job = sizedJob(1, { cpu: 1e9 }, { id, type: "system" });
  const taskGroups = Array.from({ length: 200 }, (_, at) => sampleGroup({ ...job.taskGroups?.[0], name: `g${at}` }));
  return { ...job, taskGroups };
}

async function turnsUntil(isReached: () => boolean): Promise<void> {
  while (!isReached()) await new Promise(setImmediate);
}

test("a small job overtakes slow ones, even if they outnumber the workers", async () => {
  const region = await slowRegion(1, 2);
  const slow = ["one", "two"].map((id) => register(region, slowJob(id)));
  const startMs = region.clock.monotonicMs();
  const small = register(region, sizedJob(1, {}, { id: "small" }));
  await turnsUntil(() => small() === "complete");
  expect(region.clock.monotonicMs() - startMs).toBeLessThan(2000);
  await turnsUntil(() => slow.every((status) => status() === "complete"));
});

test("slow jobs that compete for the same nodes are all placed completely", async () => {
  const region = await slowRegion(40, 2000, 8);
  const jobs = Array.from({ length: 8 }, (_, at) => sizedJob(5, { cpu: 3000 }, { id: `j${at}`, type: "batch" }));
  const statuses = jobs.map((job) => register(region, job));
  await turnsUntil(() => statuses.every((status) => status() !== "pending"));
  const { allocations } = region.store;
  const slots = jobs.flatMap(({ namespace, id }) => allocations.ofJob(namespace, id));
  expect(slots).toHaveLength(40);
  expect(new Set(slots.map((slot) => allocations.columns.node.get(slot))).size).toBe(40);
});

test("the work on a slow job ends when the job is stopped", async () => {
  const region = await slowRegion(1, 2);
  const slow = register(region, slowJob("slow"));
  const stopMs = region.clock.monotonicMs() + 1000;
  await turnsUntil(() => region.clock.monotonicMs() > stopMs);
  const stop = register(region, { ...slowJob("slow"), stop: true });
  await turnsUntil(() => slow() === "complete" && stop() === "complete");
  expect(region.clock.monotonicMs() - stopMs).toBeLessThan(1000);
});

test("no plan is written for a slow evaluation that the broker has taken back", async () => {
  const region = await slowRegion(1, 2);
  vi.spyOn(region.leader, "holds").mockReturnValueOnce(true).mockReturnValue(false);
  const nack = vi.spyOn(region.leader, "nack");
  const slow = register(region, slowJob("slow"));
  await turnsUntil(() => nack.mock.calls.length > 0 || slow() !== "pending");
  expect(slow()).toBe("pending");
});
