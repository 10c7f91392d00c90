import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { persist } from "#core/fsm";
import { RegionsWorld } from "#test/rollouts";

const regions = ["eu", "us"];

test.each([1, 3])("a rollout continues after a restore has undone %i reports of a region", async (reports) => {
  const world = new RegionsWorld(regions);
  const eu = world.region("eu");
  world.run("eu", { regions, text: "one", update: {} });
  await world.pass(2);
  using state = persist(eu.store);
  const data = Buffer.concat([...state]);
  for (let count = 0; count < reports; count++) {
    orThrow(await eu.services.deployments.pause(eu.deploymentId, count % 2 === 0));
    await world.pass(1);
  }
  eu.world.apply({ name: "restorePart", payload: { uploadId: "1", position: 0, data } });
  orThrow(eu.world.apply({ name: "restoreFinish", payload: { uploadId: "1" } }).outcome);
  eu.changeLeader();
  await world.pass(60);
  const statuses = regions.map((name) => world.region(name).store.rollouts.deploymentOf("default", "web")?.status);
  expect(statuses).toEqual(["successful", "successful"]);
});

test("the status shows that a restore has undone a finished rollout, and the same job repairs it", async () => {
  const world = new RegionsWorld(regions);
  const us = world.region("us");
  const descriptions = async (): Promise<unknown> => {
    const progress = world.region("eu").part.rollouts.progress("default", "web");
    await world.pass(1);
    return (await progress)?.regions?.map(({ statusDescription }) => statusDescription);
  };
  world.run("eu", { regions, text: "one", update: {} });
  await world.pass(30);
  using state = persist(us.store);
  const data = Buffer.concat([...state]);
  world.run("eu", { regions, text: "two", update: {} });
  await world.pass(30);
  us.world.apply({ name: "restorePart", payload: { uploadId: "1", position: 0, data } });
  orThrow(us.world.apply({ name: "restoreFinish", payload: { uploadId: "1" } }).outcome);
  us.changeLeader();
  const completed = "Deployment completed successfully";
  expect(await descriptions()).toEqual([completed, "Region has another version of the job now"]);
  world.run("eu", { regions, text: "two", update: {} });
  await world.pass(40);
  expect(await descriptions()).toEqual([completed, completed]);
  expect(regions.map((name) => world.region(name).store.job("default", "web")?.version)).toEqual([2, 2]);
});
