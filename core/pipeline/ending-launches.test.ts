import { expect, test } from "vitest";
import { type ClientStatus, type Job, PeriodicConfig, TaskState } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";
import { Launches } from "./mod.ts";

const { id: nodeId } = sampleNode(1);
const CHILD = "web/periodic-1700000060";

/** A periodic job whose next launch is due, and whose latest launch has one allocation. */
function launched(prohibitOverlap: boolean) {
  const periodic = empty(PeriodicConfig, { enabled: true, specs: ["* * * * *"], timeZone: "UTC", prohibitOverlap });
  const work = { type: "batch", taskGroups: [sampleGroup({ count: 1 })] } as const;
  const child = sampleJob({ ...work, id: CHILD, parentId: "web" });
  const earlier = { ...child, id: "web/periodic-1700000000", stop: true };
  const book = regionBook([sampleNode(1)], [sampleJob({ ...work, periodic }), earlier, child]);
  book.run({ type: "batch", jobId: CHILD });
  const id = book.store.allocations.idAt(0);
  const launches = new Launches();
  launches.start(book.store);
  return {
    book,
    stop(): void {
      book.register({ ...child, stop: true });
      book.run({ type: "batch", jobId: CHILD });
    },
    report(clientStatus: ClientStatus, state: TaskState["state"]): void {
      const blank = { clientDescription: "", deploymentStatus: null, networkStatus: null };
      const reports = [packReport({ ...blank, id, clientStatus, taskStates: { main: empty(TaskState, { state }) } })];
      book.apply({ name: "nodeReports", payload: { nodes: [{ nodeId, reports }], evaluations: [] } });
    },
    dueCount: () => launches.takeDue(book.store, book.nowMs() + 120_000).length,
  };
}

test.each(["complete", "failed"] as const)("a launch waits for the tasks of one that ends as %s", (status) => {
  const region = launched(true);
  region.report(status === "failed" ? status : "running", "running");
  region.stop();
  expect([region.dueCount(), region.dueCount()]).toEqual([0, 0]);
  region.report(status, "dead");
  expect(region.dueCount()).toBe(1);
});

test("a launch waits neither for a node that is down, nor without prohibit_overlap", () => {
  const [strict, lax] = [launched(true), launched(false)];
  for (const region of [strict, lax]) region.stop();
  const payload = { nodeId, status: "down", event: null, evaluations: [], evaluatedIndex: 0 } as const;
  strict.book.apply({ name: "nodeStatusUpdate", payload });
  expect([strict.dueCount(), lax.dueCount()]).toEqual([1, 1]);
});

test("a launch also waits for the tasks of one that a forced launch has overtaken", () => {
  const region = launched(true);
  region.report("running", "running");
  region.stop();
  const { store } = region.book;
  store.putJob({ ...(store.job("default", CHILD) as Job), id: "web/periodic-1700000070" });
  expect(region.dueCount()).toBe(0);
});
