import { describe, expect, test } from "vitest";
import { type Job, type TaskGroup, UpdateStrategy } from "#core/model";
import { findGarbage } from "#core/pipeline";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

function daemon(text: string, update: Partial<UpdateStrategy> = {}, group: Partial<TaskGroup> = {}): Job {
  const strategy = empty(UpdateStrategy, { maxParallel: 1, progressDeadlineNs: 60e9, ...update });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ type: "system", taskGroups: [sampleGroup({ count: 1, tasks, update: strategy, ...group })] });
}

function running(nodes: number, update: Partial<UpdateStrategy> = {}, group: Partial<TaskGroup> = {}): RolloutWorld {
  const world = new RolloutWorld(nodes);
  world.register(daemon("one", update, group));
  world.pass(10).takeTranscript();
  return world;
}

const deploymentOf = (world: RolloutWorld) => world.store.latestDeployment("default", "web");

function promote(world: RolloutWorld): void {
  const payload = { deploymentId: deploymentOf(world)?.id ?? "", all: true, groups: null, evaluation: null };
  expect(world.apply({ name: "deploymentPromotion", payload }).outcome.ok).toBe(true);
  world.evaluate("web");
}

function setEligibility(world: RolloutWorld, number: number, eligibility: "eligible" | "ineligible"): void {
  world.apply({
    name: "nodeEligibility",
    payload: { nodeId: sampleNode(number).id, eligibility, evaluations: [], evaluatedIndex: 0 },
  });
  world.evaluate("web");
}

const notOn = (name: string) => ({ constraints: [{ lTarget: "${node.unique.name}", operand: "!=", rTarget: name }] });

/** A node has room for only one such disk. */
const ephemeralDisk = { sizeMb: 60_000, sticky: false, migrate: false };

function fillFirstNode(world: RolloutWorld): void {
  const constraints = [{ lTarget: "${node.unique.name}", operand: "=", rTarget: sampleNode(1).name }];
  world.register(sampleJob({ id: "big", taskGroups: [sampleGroup({ count: 1, constraints, ephemeralDisk })] }));
}

describe("the rollout of a system job", () => {
  test("changes `max_parallel` nodes at a time, also after a restart of the server", () => {
    const world = running(5);
    world.register(daemon("two", { maxParallel: 2 }));
    world.pass(15).restart();
    expect(world.pass(30).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  3/3 v0 + 0/2 v1, v1 Deployment is running
         20 s  1/1 v0 + 2/4 v1, v1 Deployment is running
         30 s  4/5 v1, v1 Deployment is running
         40 s  5/5 v1, v1 Deployment completed successfully
      "
    `);
  });

  test.each([{ staggerNs: 25e9 }, { staggerNs: 3600e9, healthyDeadlineNs: 35e9 }])(
    "waits for `stagger` between its steps, as far as the progress deadline allows: %j",
    (update) => {
      const world = running(3);
      world.register(daemon("two", update));
      world.pass(15).restart();
      expect(world.pass(50).takeTranscript()).toBe(`
   10 s  2/2 v0 + 0/1 v1, v1 Deployment is running
   20 s  2/2 v0 + 1/1 v1, v1 Deployment is running
   35 s  1/1 v0 + 1/2 v1, v1 Deployment is running
   45 s  1/1 v0 + 2/2 v1, v1 Deployment is running
   60 s  2/3 v1, v1 Deployment is running
   70 s  3/3 v1, v1 Deployment completed successfully
`);
    },
  );

  test("keeps one evaluation for its next step, and none once the job is stopped", () => {
    const world = running(2);
    world.register(daemon("two", { staggerNs: 30e9 }));
    world.pass(15).evaluate("web");
    expect([...world.pass(1).store.openEvaluations()]).toMatchObject([{ triggeredBy: "rolling-update" }]);
    world.register({ ...daemon("two"), stop: true });
    expect([...world.store.openEvaluations()]).toEqual([]);
  });

  test("includes a node that joins, and does not wait for those that fail or become ineligible", () => {
    const world = running(4);
    world.register(daemon("two"));
    world.pass(2).loseNode(1);
    world.pass(2).addNode(5);
    setEligibility(world, 4, "ineligible");
    setEligibility(world.pass(100), 4, "eligible");
    expect(world.pass(5).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  3/3 v0 + 0/1 v1, v1 Deployment is running
         12 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         14 s  2/2 v0 + 0/2 v1, v1 Deployment is running
         22 s  2/2 v0 + 1/2 v1, v1 Deployment is running
         24 s  1/1 v0 + 2/3 v1, v1 Deployment is running
         34 s  1/1 v0 + 3/3 v1, v1 Deployment completed successfully
        115 s  3/4 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("does not wait for an allocation that may come back with its node", () => {
    const disconnect = { lostAfterNs: 3600e9, replace: true, reconcile: "best_score", stopOnClientAfterNs: null };
    const world = running(3, {}, { disconnect });
    world.fate = () => ({});
    world.register(daemon("two", {}, { disconnect }));
    world.fate = () => ({ healthyAfter: 10 });
    world.pass(2).loseNode(1);
    expect(world.pass(30).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  2/2 v0 + 0/1 v1, v1 Deployment is running
         12 s  1/1 v0 + 0/2 v1, v1 Deployment is running
         22 s  1/3 v1, v1 Deployment is running
         32 s  2/3 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("returns to the stable version without waiting for another promotion", () => {
    const update = { autoRevert: true, canary: 10 };
    const world = running(3, update);
    world.fate = (version) => (version === 1 ? { failsAfter: 2 } : { healthyAfter: 10 });
    world.register(daemon("two", update));
    expect(world.pass(30).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  2/2 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         12 s  2/3 v2, v2 Deployment is running
         22 s  3/3 v2, v2 Deployment completed successfully
      "
    `);
  });

  test("stops allocations on nodes that the new version excludes, unless it excludes all nodes", () => {
    const world = running(2);
    world.register(daemon("one", {}, notOn(sampleNode(1).name)));
    world.pass(5).register({ ...daemon("one"), datacenters: ["nowhere"] });
    expect(world.pass(70).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  1/1 v1, v1 Deployment completed successfully
         15 s  1/1 v1, v2 Deployment is running
         75 s  1/1 v1, v2 Failed due to progress deadline
      "
    `);
  });

  test("skips a node that has no room, and then fails at the deadline", () => {
    const world = running(3);
    fillFirstNode(world);
    world.pass(10).takeTranscript();
    world.register(daemon("two", {}, { ephemeralDisk }));
    expect(world.pass(90).takeTranscript()).toMatchInlineSnapshot(`
      "
         20 s  1/1 v0; 2/2 v0 + 0/1 v1, v1 Deployment is running
         30 s  1/1 v0; 1/1 v0 + 1/2 v1, v1 Deployment is running
         40 s  1/1 v0; 1/1 v0 + 2/2 v1, v1 Deployment is running
        100 s  1/1 v0; 1/1 v0 + 2/2 v1, v1 Failed due to progress deadline
      "
    `);
  });

  test.each([
    [3, "successful"],
    [1, "failed"],
  ])("on %i nodes, of which one never had room, ends as %s", (nodes, status) => {
    const world = new RolloutWorld(nodes);
    fillFirstNode(world);
    for (const text of ["one", "two"]) {
      world.register(daemon(text, { canary: 10, autoPromote: true }, { ephemeralDisk }));
      expect(deploymentOf(world.pass(70))?.status).toBe(status);
    }
    expect(world.isBlocked).toBe(true);
  });

  test("reaches 5,000 nodes", { timeout: 120_000 }, () => {
    const world = new RolloutWorld(5000);
    // Allocations of the first version do not report their health, which keeps the test fast.
    world.fate = (version) => (version === 0 ? {} : { healthyAfter: 10 });
    world.register(daemon("one", { maxParallel: 0 }));
    world.pass(10).takeTranscript();
    world.register(daemon("two", { maxParallel: 2000, canary: 1, autoPromote: true }));
    expect(world.pass(45).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  0/4950 v0 + 0/50 v1, v1 Deployment is running pending automatic promotion
         20 s  0/2950 v0 + 50/2050 v1, v1 Deployment is running
         30 s  0/950 v0 + 2050/4050 v1, v1 Deployment is running
         40 s  4050/5000 v1, v1 Deployment is running
         50 s  5000/5000 v1, v1 Deployment completed successfully
      "
    `);
  });
});

describe("the canaries of a system job", () => {
  test("run on a percentage of the nodes, and a lost canary is replaced even long after the progress deadline", () => {
    const world = running(6);
    world.register(daemon("two", { maxParallel: 3, canary: 25 }));
    world.pass(100).addNode(7);
    world.pass(20).loseNode(1);
    promote(world.pass(20));
    expect(world.pass(30).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  4/4 v0 + 0/2 v1, v1 Deployment is running but requires manual promotion
         20 s  4/4 v0 + 2/2 v1, v1 Deployment is running but requires manual promotion
        110 s  4/5 v0 + 2/2 v1, v1 Deployment is running but requires manual promotion
        120 s  5/5 v0 + 2/2 v1, v1 Deployment is running but requires manual promotion
        130 s  4/4 v0 + 1/2 v1, v1 Deployment is running but requires manual promotion
        140 s  4/4 v0 + 2/2 v1, v1 Deployment is running but requires manual promotion
        151 s  2/5 v1 + 1/1 v0, v1 Deployment is running
        161 s  5/6 v1, v1 Deployment is running
        171 s  6/6 v1, v1 Deployment completed successfully
      "
    `);
  });

  test("are replaced by the old version if they fail, and the failed deployment is not garbage collected", () => {
    const world = running(3);
    world.fate = (version) => (version === 1 ? { unhealthyAfter: 5 } : { healthyAfter: 10 });
    world.register(daemon("two", { canary: 10 }));
    expect(world.pass(30).takeTranscript()).toMatchInlineSnapshot(`
      "
         10 s  2/2 v0 + 0/1 v1, v1 Deployment is running but requires manual promotion
         15 s  2/3 v0, v1 Failed due to unhealthy allocations
         25 s  3/3 v0, v1 Failed due to unhealthy allocations
      "
    `);
    const { store } = world;
    for (const slot of store.allocations.ofJob("default", "web"))
      if (!store.allocations.isLiveAt(slot)) store.deleteAllocation(slot);
    const ages = { evaluationAgeMs: 0, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 };
    expect(findGarbage(store, ages, Infinity).next().value).toMatchObject({ deploymentIds: [] });
  });
});

test("a failed allocation of a system job is placed again only when its node comes back or the job changes", () => {
  const world = new RolloutWorld(2);
  const placed = (): number => world.pass(60).store.allocations.ofJob("default", "web").length;
  world.fate = () => ({ failsAfter: 1 });
  world.register(daemon("one"));
  expect(placed()).toBe(2);
  setEligibility(world, 1, "ineligible");
  setEligibility(world.pass(1), 1, "eligible");
  expect(placed()).toBe(3);
  world.register(daemon("two", { maxParallel: 0 }));
  expect(placed()).toBe(5);
});
