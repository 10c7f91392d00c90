import { expect, test } from "vitest";
import { type Job, NetworkResource, NodeResources, Port } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";

function withPorts(known: Partial<Job>, reservedPorts: readonly Port[]): Job {
  const networks = [empty(NetworkResource, { reservedPorts, dynamicPorts: [empty(Port, { label: "admin" })] })];
  return sampleJob({ ...known, taskGroups: [sampleGroup({ networks })] });
}

test("a job with a static port evicts others to get a dynamic port too", () => {
  const nodeResources = empty(NodeResources, {
    ...sampleNode(1).nodeResources,
    minDynamicPort: 20_000,
    maxDynamicPort: 20_000,
  });
  const book = regionBook([sampleNode(1, { nodeResources })], [withPorts({}, [])]);
  book.run();
  book.register(withPorts({ id: "proxy", type: "system", priority: 90 }, [empty(Port, { label: "http", value: 80 })]));
  expect(book.decide({ jobId: "proxy" }).placed[0]?.placements[0]?.preempted).toEqual(book.slots());
});
