import { expect, test } from "vitest";
import { LEASE_END_DETAIL } from "#core/leases";
import { type Attention, TaskEvent, TaskState, Vault, withOutages } from "#core/model";
import { packReport } from "#core/rpc";
import { empty } from "#core/schema";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { findAttention, type Viewer } from "./attention.ts";

const everything: Viewer = { seesJobsIn: () => true, seesNodes: true, seesToken: () => true };

function attentionOf(region: RegionBook, viewer = everything): Attention {
  const steps = findAttention(region.store, viewer, region.nowMs());
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

function placed(count: number, job = sampleJob({ taskGroups: [sampleGroup({ count })] }), node = sampleNode(1)) {
  const region = regionBook([node], [job]);
  region.run();
  return region;
}

function reportEvent(region: RegionBook, clientStatus: "running" | "failed", ...some: Partial<TaskEvent>[]): void {
  const { allocations, nodes } = region.store;
  const [slot = 0] = region.slots();
  const events = some.map((event) => empty(TaskEvent, event));
  const taskStates = { main: empty(TaskState, { state: "running", events }) };
  const blank = { clientDescription: "", deploymentStatus: null, networkStatus: null, services: null };
  const reports = [packReport({ id: allocations.idAt(slot), clientStatus, taskStates, ...blank })];
  const nodeId = nodes.idAt(allocations.columns.node.get(slot));
  region.apply({ name: "nodeReports", payload: { nodes: [{ nodeId, reports }], evaluations: [] } });
}

test("a job is pending until all its allocations run", () => {
  const region = placed(2);
  region.report("running", region.slots().slice(1));
  expect(attentionOf(region).jobs).toMatchObject([{ id: "web", trouble: "pending", working: 1, wanted: 2 }]);
  region.report("running", region.slots());
  expect(attentionOf(region)).toMatchObject({ jobs: [], jobTotals: { jobs: 1, troubled: 0, runningAllocations: 2 } });
});

test("a failing job names a broken allocation and its failure", () => {
  const region = placed(1);
  reportEvent(region, "failed", { type: "Terminated", exitCode: 3, displayMessage: "Exit Code: 3" });
  const allocId = region.store.allocations.idAt(region.slots()[0]!);
  const cause = 'Task "main": Terminated: Exit Code: 3';
  expect(attentionOf(region).jobs).toMatchObject([{ trouble: "failing", allocId, cause }]);
});

test("a job is failing while a task keeps restarting, although its allocation counts as running", () => {
  const region = placed(1);
  const [started, restarting] = [{ type: "Started" }, { type: "Restarting" }] as const;
  const exit = { type: "Terminated", exitCode: 3, displayMessage: "Exit Code: 3", timeMs: region.nowMs() } as const;
  const [crash, oldCrash] = [
    [started, exit, restarting],
    [started, { ...exit, timeMs: region.nowMs() - 6 * 60_000 }, restarting],
  ];
  const byUser = [started, { type: "Restart Signaled" } as const, exit, restarting];
  const jobsAfter = (...events: Partial<TaskEvent>[]) => {
    reportEvent(region, "running", ...events);
    return attentionOf(region).jobs;
  };
  const allocId = region.store.allocations.idAt(region.slots()[0]!);
  const cause = 'Task "main": Terminated: Exit Code: 3. The task keeps restarting';
  const looping = [{ trouble: "failing", allocId, cause }];
  expect(jobsAfter(started)).toEqual([]);
  expect(jobsAfter(...crash)).toEqual([]);
  expect(jobsAfter(...crash, ...crash, started)).toMatchObject(looping);
  expect(jobsAfter(...oldCrash, ...oldCrash, started)).toEqual([]);
  expect(jobsAfter(...oldCrash, ...oldCrash)).toMatchObject(looping);
  expect(jobsAfter(...byUser, ...byUser)).toEqual([]);
});

test("a batch job that has completed needs nobody", () => {
  const region = placed(1, sampleJob({ type: "batch", taskGroups: [sampleGroup({ count: 1 })] }));
  region.report("complete", region.slots());
  expect(attentionOf(region).jobs).toEqual([]);
});

test("the list of jobs is limited, and the total counts them all", () => {
  const jobs = Array.from({ length: 130 }, (_, at) => sampleJob({ id: `job-${at}` }));
  const { jobs: listed, jobTotals } = attentionOf(regionBook([], jobs));
  expect([listed?.length, jobTotals.troubled]).toEqual([100, 130]);
});

test("a lease that a node cannot renew is listed, but only for callers who see its job", () => {
  const outage = { system: "vault", cluster: "default", sinceMs: 5, reason: "it is sealed" };
  const tasks = [sampleTask({ vault: empty(Vault) })];
  const job = sampleJob({ taskGroups: [sampleGroup({ count: 1, tasks })] });
  const region = placed(1, job, withOutages(sampleNode(1), [outage]));
  reportEvent(region, "running", { type: "Task hook message", details: { [LEASE_END_DETAIL]: "1700000000000" } });
  expect(attentionOf(region)).toMatchObject({
    nodes: [{ trouble: "outage", reason: 'The node cannot use vault cluster "default": it is sealed' }],
    secrets: [{ kind: "lease", expirationTimeMs: 1_700_000_000_000 }],
  });
  expect(attentionOf(region, { ...everything, seesJobsIn: () => false }).secrets).toEqual([]);
});

test("a caller learns nothing about jobs and nodes that it may not read", () => {
  const stranger = { seesJobsIn: () => false, seesNodes: false, seesToken: () => false };
  const jobTotals = { jobs: 0, troubled: 0, rollouts: 0, runningAllocations: 0 };
  const nothing = { jobTotals, nodeTotals: null, rollouts: [], jobs: [], nodes: [], secrets: [] };
  expect(attentionOf(placed(2), stranger)).toEqual(nothing);
});
