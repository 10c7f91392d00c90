import { expect, test } from "vitest";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/support";

test.each([0, 1])("an unhealthy driver on node %i does not decide for a node that is otherwise the same", (broken) => {
  const drivers = {
    raw_exec: { attributes: null, detected: true, healthy: false, healthDescription: "", updateTimeMs: 0 },
  };
  const nodes = [0, 1].map((number) => sampleNode(number, number === broken ? { drivers } : {}));
  const { placed } = regionBook(nodes, [sampleJob({ taskGroups: [sampleGroup({ count: 2 })] })]).decide();
  expect(placed[0]?.placements.map(({ node }) => node)).toEqual([1 - broken, 1 - broken]);
});
