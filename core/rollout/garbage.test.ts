import { expect, test } from "vitest";
import { findGarbage, type Garbage } from "#core/pipeline";
import type { Store } from "#core/store";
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

test.each(["before", "after"])(
  "a stopped job that is resubmitted and awaits its turn survives a garbage collection that began %s the resubmission",
  async (moment) => {
    const world = new RegionsWorld(regions);
    const us = world.region("us");
    world.run("eu", { regions, text: "one", update: {} });
    await world.pass(40);
    world.stop("eu", "stop");
    await world.pass(5);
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
