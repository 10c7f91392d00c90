import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { persist, restore } from "#core/fsm";
import type { Job } from "#core/model";
import { packReport } from "#core/rpc";
import { ENDED_BYTES_MAX } from "#core/store";
import { ManualLeader, sampleEvaluation, sampleJob, sampleNode } from "#test/models";

const node = sampleNode(1);
const rest = {
  submission: null,
  enforceIndex: false,
  jobModifyIndex: 0,
  preserveCounts: false,
  preserveResources: false,
  trackedVersions: 6,
};

/** Registers a job, and returns its allocations. */
async function run(region: ManualLeader, id: string, known: Partial<Job>): Promise<number[]> {
  const job = sampleJob({ id, ...known });
  const evaluation = sampleEvaluation({ id: `eeeeeeee-0000-4000-8000-00000000000${id}`, jobId: id, type: job.type });
  await region.propose({ name: "jobRegister", payload: { ...rest, job, evaluation } });
  await region.clock.pass(1000);
  return region.store.allocations.ofJob("default", id);
}

test("batch jobs wait while the ended allocations of their namespace use too much memory, and services do not", async () => {
  const region = new ManualLeader();
  const { allocations } = region.store;
  region.leader.lead(true);
  await region.nodes.register(node);
  await region.nodes.heartbeat(node.id, "s", "ready");
  const [slot = 0] = await run(region, "1", { type: "batch" });
  const news = {
    clientDescription: "x".repeat(100_000),
    taskStates: null,
    deploymentStatus: null,
    networkStatus: null,
  };
  const reported = region.nodes.report(node.id, "s", [
    packReport({ ...news, id: allocations.idAt(slot), clientStatus: "complete" }),
  ]);
  await Promise.all([reported, region.clock.pass(1000)]);
  const endedBytes = allocations.endedBytes.get("default");
  expect(endedBytes).toBeGreaterThan(100_000);
  expect(orThrow(restore(persist(region.store))).allocations.endedBytes.get("default")).toBe(endedBytes);
  const [ballast, { endedBytes: sums }] = [ENDED_BYTES_MAX - endedBytes, allocations];
  sums.add("default", ballast);
  expect(await run(region, "2", { type: "batch" })).toEqual([]);
  expect(await run(region, "3", { type: "service" })).not.toEqual([]);
  await region.leader.collectGarbage();
  for (let second = 0; second < 65; second += 5) {
    await region.nodes.heartbeat(node.id, "s", "ready");
    await region.clock.pass(5000);
  }
  expect(sums.get("default")).toBe(ballast);
  expect(allocations.ofJob("default", "2")).not.toEqual([]);
});
