import { describe, expect, test } from "vitest";
import { ManualLeader, sampleEvaluation, sampleJob, sampleNode } from "#test/models";

async function region(nodes: number): Promise<ManualLeader> {
  const region = new ManualLeader();
  region.leader.lead(true);
  for (let number = 1; number <= nodes; number++) {
    await region.nodes.register(sampleNode(number));
    await region.nodes.heartbeat(sampleNode(number).id, "s", "ready");
  }
  return region;
}

async function run(region: ManualLeader, type = "service"): Promise<void> {
  const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
  const [job, evaluation] = [sampleJob({ type }), sampleEvaluation({ type })];
  void region.propose({
    name: "jobRegister",
    payload: { ...options, job, evaluation, submission: null, trackedVersions: 6 },
  });
  await region.clock.pass(0);
}

/** The numbers of the nodes on which the job runs. */
function nodesOf({ store }: ManualLeader): number[] {
  const { allocations } = store;
  const live = allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  const ids = live.map((slot) => store.nodes.idAt(allocations.columns.node.get(slot)));
  return [1, 2, 3].filter((number) => ids.includes(sampleNode(number).id));
}

describe("a change to a node", () => {
  const first = sampleNode(1).id;

  test("keeps new allocations away from an ineligible node until it is eligible again", async () => {
    const server = await region(1);
    expect(await server.nodeChanges.setEligibility(first, "ineligible")).toMatchObject({ ok: true });
    await run(server);
    expect(nodesOf(server)).toEqual([]);
    await server.nodeChanges.setEligibility(first, "eligible");
    await server.clock.pass(0);
    expect(nodesOf(server)).toEqual([1]);
  });

  test("lets a system job run on a node that becomes eligible", async () => {
    const server = await region(2);
    await server.nodeChanges.setEligibility(first, "ineligible");
    await run(server, "system");
    expect(nodesOf(server)).toEqual([2]);
    const changed = await server.nodeChanges.setEligibility(first, "eligible");
    expect(changed.ok && changed.value.evalIds).toHaveLength(1);
    await server.clock.pass(0);
    expect(nodesOf(server)).toEqual([1, 2]);
  });

  test("writes nothing if it would change nothing, and refuses an unknown eligibility or node", async () => {
    const server = await region(1);
    const written = server.commands.length;
    expect(await server.nodeChanges.setEligibility(first, "eligible")).toEqual({
      ok: true,
      value: { index: 0, evalIds: [] },
    });
    expect(await server.nodeChanges.setEligibility(first, "perhaps")).toMatchObject({
      failure: { message: 'invalid scheduling eligibility "perhaps"' },
    });
    expect(await server.nodeChanges.purge(sampleNode(3).id)).toMatchObject({ failure: { message: "node not found" } });
    expect(server.commands).toHaveLength(written);
  });

  test("replaces the allocations of a node that is purged", async () => {
    const server = await region(1);
    await run(server);
    await server.nodes.register(sampleNode(2));
    await server.nodes.heartbeat(sampleNode(2).id, "s", "ready");
    expect(nodesOf(server)).toEqual([1]);
    await server.nodeChanges.purge(first);
    await server.clock.pass(0);
    expect(server.store.nodes.get(first)).toBeUndefined();
    expect(nodesOf(server)).toEqual([2]);
  });

  test("evaluates the jobs of a node again", async () => {
    const server = await region(1);
    await run(server);
    const evaluated = await server.nodeChanges.evaluate(first);
    await server.clock.pass(0);
    const id = evaluated.ok ? (evaluated.value.evalIds[0] ?? "") : "";
    expect(server.store.evaluations.get(id)).toMatchObject({ status: "complete", triggeredBy: "node-update" });
  });
});
