import { expect, test } from "vitest";
import { Resources, TaskEvent, TaskState } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const running = empty(TaskState, { state: "running" });
const succeeded = empty(TaskState, { state: "dead", events: [empty(TaskEvent, { type: "Terminated" })] });

/** Creates a region with one batch allocation, whose main task is in the state `main` while its other task runs. */
function batchAt(hook: "poststart" | "poststop", main: TaskState): RegionBook {
  const tasks = [sampleTask({ name: "main" }), sampleTask({ name: "other", lifecycle: { hook, sidecar: false } })];
  const job = sampleJob({ type: "batch", taskGroups: [sampleGroup({ count: 1, update: null, tasks })] });
  const book = regionBook([sampleNode(1)], [job]);
  const { allocations } = book.store;
  book.run({ type: "batch" });
  const blank = { clientDescription: "", deploymentStatus: null, networkStatus: null, services: null };
  const taskStates = { main, other: running };
  const reports = book
    .slots()
    .map((slot) => packReport({ ...blank, id: allocations.idAt(slot), clientStatus: "running", taskStates }));
  book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId: sampleNode(1).id, reports }], evaluations: [] } });
  return book;
}

test.each([
  ["keeps finished work whose poststop task runs", "poststop", succeeded, ["run"]],
  ["replaces work that is not finished", "poststop", running, ["stop", "run"]],
  ["replaces work whose poststart task would hold up the drain", "poststart", succeeded, ["stop", "run"]],
] as const)("the deadline of a drain %s", (_, hook, main, desired) => {
  const book = batchAt(hook, main);
  const { allocations } = book.store;
  const drain = { spec: { deadlineNs: -1, ignoreSystemJobs: false }, markEligible: false, meta: null, accessorId: "" };
  book.apply({
    name: "nodeDrain",
    payload: { ...drain, nodeId: sampleNode(1).id, evaluations: [], evaluatedIndex: 0 },
  });
  book.addNodes(sampleNode(2));
  book.apply({ name: "allocationMigration", payload: { ids: allocations.ids.bytesOf(book.slots()), evaluations: [] } });
  book.run({ type: "batch" });
  expect(book.slots().map((slot) => allocations.desiredAt(slot))).toEqual(desired);
});

test.each([
  ["spares finished work whose poststop task runs", succeeded, "run"],
  ["evicts work that is not finished", running, "evict"],
] as const)("preemption %s", (_, main, desired) => {
  const book = batchAt("poststop", main);
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 50, memoryMb: 8192 }) })];
  book.register(
    sampleJob({ id: "high", type: "system", priority: 80, taskGroups: [sampleGroup({ count: 1, tasks })] }),
  );
  book.run({ jobId: "high", type: "system" });
  expect(book.slots().map((slot) => book.store.allocations.desiredAt(slot))).toEqual([desired]);
});
