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
