import { expect, test } from "vitest";
import { defaultSchedulerConfiguration, NodePool, NodePoolSchedulerConfiguration, Resources } from "#core/model";
import { empty } from "#core/schema";
import { readAllocation } from "#core/store";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const nodePool = "edge";

function regionWith(settings: Partial<NodePoolSchedulerConfiguration>): RegionBook {
  const book = regionBook([sampleNode(1, { nodePool }), sampleNode(2, { nodePool })]);
  const schedulerConfiguration = empty(NodePoolSchedulerConfiguration, settings);
  book.apply({ name: "nodePoolPut", payload: { pool: empty(NodePool, { name: nodePool, schedulerConfiguration }) } });
  return book;
}

function oversubscribe(book: RegionBook, memoryOversubscriptionEnabled: boolean): void {
  const configuration = { ...defaultSchedulerConfiguration(), memoryOversubscriptionEnabled };
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
}

test.each([
  { type: "service", region: false, pool: null, granted: 0 },
  { type: "service", region: true, pool: null, granted: 512 },
  { type: "system", region: true, pool: false, granted: 0 },
  { type: "system", region: false, pool: true, granted: 512 },
])("oversubscription (region: $region, pool: $pool) grants memory_max $granted", ({ type, region, pool, granted }) => {
  const book = regionWith({ memoryOversubscriptionEnabled: pool });
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 100, memoryMb: 128, memoryMaxMb: 512 }) })];
  oversubscribe(book, region);
  book.register(sampleJob({ type, nodePool, taskGroups: [sampleGroup({ tasks })] }));
  book.run({ type });
  // Invert the setting. A running task keeps its limit, so the API must still show the original value.
  oversubscribe(book, !region);
  const { alloc } = readAllocation(book.store, book.slots()[0] as number);
  expect(alloc.allocatedResources?.tasks?.["main"]?.memory).toEqual({ memoryMb: 128, memoryMaxMb: granted });
});

test.each([
  ["", 1],
  ["spread", 2],
])("two jobs in a pool with the algorithm %j use %i of its nodes", (schedulerAlgorithm, used) => {
  const book = regionWith({ schedulerAlgorithm });
  const nodes = ["one", "two"].map((id) => {
    book.register(sampleJob({ id, nodePool }));
    return book.run({ jobId: id }).placed[0]?.placements[0]?.node;
  });
  expect(new Set(nodes).size).toBe(used);
});
