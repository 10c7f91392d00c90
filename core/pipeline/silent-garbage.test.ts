import { expect, test } from "vitest";
import { RolloutWorld, sampleGroup, sampleJob, sampleNode } from "#test/models";

test.each(["down", "disconnected"] as const)("an unfinished sysbatch job is kept while its node is %s", (status) => {
  const world = new RolloutWorld(1);
  world.register(sampleJob({ type: "sysbatch", taskGroups: [sampleGroup({ count: 1, update: null })] }));
  const payload = { nodeId: sampleNode(1).id, status, event: null, evaluatedIndex: 0, evaluations: [] };
  world.pass(15).apply({ name: "nodeStatusUpdate", payload });
  world.evaluate("web");
  world.pass(5).collectGarbage();
  expect(world.store.job("default", "web")).toBeDefined();
});
