import { expect, test } from "vitest";
import { NetworkResource, NodeReservedResources, Port } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

test.each([0, 1])("an unhealthy driver on node %i does not rule out an otherwise identical node", (broken) => {
  const drivers = {
    raw_exec: {
      attributes: null,
      detected: true,
      healthy: false,
      healthDescription: "",
      updateTimeMs: 0,
      taskSchema: "",
    },
  };
  const nodes = [0, 1].map((number) => sampleNode(number, number === broken ? { drivers } : {}));
  const { placed } = regionBook(nodes, [sampleJob({ taskGroups: [sampleGroup({ count: 2 })] })]).decide();
  expect(placed[0]?.placements.map(({ node }) => node)).toEqual([1 - broken, 1 - broken]);
});

test("a port can be used once the node no longer reserves it", () => {
  const reservedResources = empty(NodeReservedResources, { networks: { reservedHostPorts: "80" } });
  const networks = [empty(NetworkResource, { reservedPorts: [empty(Port, { label: "http", value: 80 })] })];
  const book = regionBook(
    [sampleNode(1, { reservedResources })],
    [sampleJob({ taskGroups: [sampleGroup({ networks })] })],
  );
  expect(book.decide().queued.get("web")).toBe(1);
  book.addNodes(sampleNode(1));
  expect(book.decide().queued.get("web")).toBe(0);
});

test("an allocation keeps a port that its node reserves later, but does not pass it on in an update", () => {
  const reservedResources = empty(NodeReservedResources, { networks: { reservedHostPorts: "80" } });
  const networks = [empty(NetworkResource, { reservedPorts: [empty(Port, { label: "http", value: 80 })] })];
  const jobOf = (command: string) =>
    sampleJob({ taskGroups: [sampleGroup({ networks, tasks: [sampleTask({ config: { command } })] })] });
  const book = regionBook([sampleNode(1)], [jobOf("one")]);
  book.run();
  book.addNodes(sampleNode(1, { reservedResources }));
  book.register(jobOf("two"));
  const { queued, stopped } = book.decide();
  expect([queued.get("web"), stopped]).toEqual([1, []]);
});
