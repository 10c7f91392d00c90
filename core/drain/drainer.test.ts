import { expect, test } from "vitest";
import { Prng, UUID_BYTES } from "#core/base";
import { Resources } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { Drainer } from "./drainer.ts";

/** Returns how many allocations each of three ticks moves, if all nodes of six jobs with 1,000 instances are drained. */
function movesPerTick(deadlineNs: number): number[] {
  const nodes = Array.from({ length: 10 }, (_, at) => sampleNode(at + 1));
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 1, memoryMb: 1 }) })];
  const ephemeralDisk = { sizeMb: 1, sticky: false, migrate: false };
  const spreads = [{ attribute: "${node.unique.name}", weight: 100, spreadTarget: null }];
  const taskGroups = [sampleGroup({ count: 1000, tasks, ephemeralDisk, spreads, update: null })];
  const jobs = Array.from({ length: 6 }, (_, at) => sampleJob({ id: `job-${at}`, taskGroups }));
  const book = regionBook(nodes, jobs);
  for (const { id } of jobs) {
    book.run({ jobId: id });
    book.report("running", book.slots(id));
  }
  const drain = { spec: { deadlineNs, ignoreSystemJobs: false }, markEligible: false, meta: null, accessorId: "" };
  for (const { id } of nodes)
    book.apply({ name: "nodeDrain", payload: { ...drain, nodeId: id, evaluations: [], evaluatedIndex: 0 } });
  const drainer = new Drainer(new Prng(1));
  const nowMs = book.nowMs();
  return Array.from({ length: 3 }, () => {
    const moves = drainer.tick(book.store, nowMs).filter((command) => command.name === "allocationMigration");
    for (const move of moves) book.apply(move);
    drainer.written(true, nowMs);
    return moves.reduce((sum, { payload }) => sum + payload.ids.length / UUID_BYTES, 0);
  });
}

test("a forced drain of many allocations handles only some of the nodes in each tick", () => {
  expect(movesPerTick(-1)).toEqual([5400, 600, 0]);
});

test("a gradual drain of many allocations handles only some of the jobs in each tick", () => {
  expect(movesPerTick(0)).toEqual([5, 1, 0]);
});
