import { expect, test } from "vitest";
import { findGarbage, type Garbage } from "#core/pipeline";
import { packReport } from "#core/rpc";
import type { Store } from "#core/store";
import type { RolloutWorld } from "#test/models";
import { RegionsWorld } from "#test/rollouts";

const regions = ["eu", "us", "ap"];

function garbageOf(store: Store): Garbage {
  const rules = { evaluationAgeMs: 0, batchEvaluationAgeMs: 0, jobAgeMs: 0, nodeAgeMs: 0, deploymentAgeMs: 0 };
  const finding = findGarbage(store, rules, Number.MAX_SAFE_INTEGER);
  for (;;) {
    const step = finding.next();
    if (step.done) return step.value;
  }
}

/** The simulated nodes do not report that stopped tasks have ended, but garbage collection waits for that. */
function reportEnds(world: RolloutWorld): void {
  const { allocations, nodes: table } = world.store;
  const blank = { clientDescription: "", taskStates: null, deploymentStatus: null, networkStatus: null };
  const nodes = allocations.ofJob("default", "web").map((slot) => ({
    nodeId: table.idAt(allocations.columns.node.get(slot)),
    reports: [packReport({ ...blank, id: allocations.idAt(slot), clientStatus: "complete" })],
  }));
  world.apply({ name: "nodeReports", payload: { nodes, evaluations: [] } });
}

test.each(["before", "after"])(
  "a stopped job that is resubmitted and awaits its turn survives a garbage collection that began %s the resubmission",
  async (moment) => {
    const world = new RegionsWorld(regions);
    const us = world.region("us");
    world.run("eu", { regions, text: "one", update: {} });
    await world.pass(40);
    world.stop("eu", "stop");
    await world.pass(5);
    reportEnds(us.world);
    const earlier = garbageOf(us.store);
    expect(earlier.jobs).toHaveLength(1);
    world.run("eu", { regions, text: "two", update: {} });
    await world.pass(2);
    us.world.apply({ name: "reap", payload: moment === "before" ? earlier : garbageOf(us.store) });
    await world.pass(40);
    const statuses = regions.map((name) => world.region(name).store.rollouts.deploymentOf("default", "web")?.status);
    expect(statuses).toEqual(["successful", "successful", "successful"]);
  },
);

test.each(["changed", "purged"])("a removed region that never returns is given up once the job is %s", async (fate) => {
  const known = [...regions];
  const world = new RegionsWorld(known);
  const open = (): number[] => ["eu", "us"].map((name) => world.region(name).store.rollouts.open.size);
  world.run("eu", { regions, text: "one", update: {} });
  await world.pass(40);
  world.network.cut.add("ap");
  world.run("eu", { regions: ["eu", "us"], text: "one", update: {} });
  await world.pass(40);
  expect(open()).toEqual([1, 1]);
  // The federation forgets the region, as it does after `server force-leave`.
  known.pop();
  if (fate === "changed") world.run("eu", { regions: ["eu", "us"], text: "two", update: {} });
  else world.stop("eu", "purge");
  await world.pass(40);
  expect(open()).toEqual([0, 0]);
});
