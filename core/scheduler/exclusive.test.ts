import { describe, expect, test } from "vitest";
import { type Job, newEvaluation, Resources, type TaskGroup } from "#core/model";
import { withoutPauses } from "#core/scheduler";
import { empty } from "#core/schema";
import { explainJob } from "#core/why";
import { disconnect, type FragileRegion, onFirst, sampleNode, sampleTask, steps } from "#test/models";

const exclusive = disconnect({ stopOnClientAfterNs: 90e9 });
const changed = { meta: { version: "2" } };
const jobOf = ({ store }: FragileRegion): Job => store.job("default", "web") as Job;
const run = (region: FragileRegion, job: Partial<Job>, group: Partial<TaskGroup> = {}): Promise<void> =>
  region.run({ id: "web", type: jobOf(region).type, ...job }, { ...exclusive, ...group });

async function stopAllocation(region: FragileRegion): Promise<void> {
  const { allocations } = region.store;
  const id = allocations.idAt(allocations.ofJob("default", "web")[0] as number);
  const origin = { id: "eeeeeeee-1111-4000-8000-000000000000", nowMs: region.clock.nowMs() };
  const evaluation = newEvaluation(jobOf(region), "alloc-stop", origin);
  const payload = { id, noShutdownDelay: false, reschedule: false, evaluation };
  await region.propose({ name: "allocationReplace", payload });
}

async function drain({ nodeChanges }: FragileRegion): Promise<void> {
  const { id: nodeId } = sampleNode(1);
  const drainSpec = { deadlineNs: -1, ignoreSystemJobs: false };
  await nodeChanges.drain(nodeId, { nodeId, drainSpec, markEligible: false, meta: null }, "");
}

async function stopAndRun(region: FragileRegion): Promise<void> {
  await run(region, { stop: true });
  await run(region, {});
}

/** Lets time pass, and checks at every step that the job does not run twice. */
async function passAlone(region: FragileRegion, seconds: number): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 2) {
    await region.pass(2);
    expect(region.real()).not.toEqual([1, 1]);
  }
}

/** Runs the job on the first node, which then gets no new allocations and cannot be reached for `seconds`. */
async function cutOff(seconds: number, type: Job["type"] = "service"): Promise<FragileRegion> {
  const region = await onFirst({ type }, exclusive);
  await region.open(1, false);
  region.cut(1);
  return region.pass(seconds);
}

/** Like `cutOff`, but another job with `lost_after` makes the node `disconnected` instead of `down`. */
async function cutOffBesideLostAfter(): Promise<FragileRegion> {
  const region = await onFirst({}, exclusive);
  await region.open(2, false);
  await region.run({ id: "other" }, disconnect({ lostAfterNs: 100e9 }));
  await region.open(2, true);
  region.cut(1);
  return region.pass(50);
}

describe.each<[string, (region: FragileRegion) => Promise<void>]>([
  ["an update", (region) => run(region, changed)],
  ["a rollout", (region) => run(region, changed, steps(0))],
  ["alloc stop", stopAllocation],
  ["a drain", drain],
  ["job stop and job run", stopAndRun],
])("with stop_on_client_after, the replacement after %s", (_, act) => {
  test.each([0, 50])("waits for a node that has been away for %i s, also under a new leader", async (seconds) => {
    const region = await cutOff(seconds);
    await act(region);
    await passAlone(region, 60 - seconds);
    region.leader.lead(false);
    region.leader.lead(true);
    await passAlone(region, 80);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
    expect(region.store.openEvaluations()).toEqual([]);
  });

  test("starts as soon as the node has reported the end of the old allocation", async () => {
    const region = await cutOff(50);
    await act(region);
    await passAlone(region, 4);
    region.join(1);
    await passAlone(region, 6);
    expect(region.statuses()).toEqual(["1 stop complete", "2 run running"]);
  });
});

describe("with stop_on_client_after", () => {
  test("a rollout on reachable nodes replaces one allocation after the other", async () => {
    const group = { ...steps(0), count: 3 };
    const region = await onFirst({}, { ...exclusive, ...group });
    await run(region, changed, group);
    for (let passed = 0; passed < 40; passed += 2) {
      expect(region.real().reduce((sum, each) => sum + each)).toBeOneOf([2, 3]);
      await region.pass(2);
    }
    expect(region.store.latestDeployment("default", "web")).toMatchObject({ jobVersion: 1, status: "successful" });
  });

  test.each([
    ["the shutdown delay of a task", [sampleTask({ shutdownDelayNs: 90e9 })]],
    [
      "a leader, another task and a sidecar, which are stopped one after the other",
      [
        sampleTask({ name: "leader", killTimeoutNs: 30e9, leader: true }),
        sampleTask({ name: "other", killTimeoutNs: 30e9 }),
        sampleTask({ name: "sidecar", killTimeoutNs: 30e9, lifecycle: { hook: "prestart", sidecar: true } }),
      ],
    ],
  ])("the replacement also waits for %s", async (_, tasks) => {
    const region = await onFirst({}, { ...exclusive, tasks });
    region.cut(1);
    await region.pass(180);
    expect(region.statuses()).toEqual(["1 run unknown"]);
    await region.pass(60);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
  });

  test("an allocation keeps running if its new version fits nowhere", async () => {
    const region = await onFirst({}, exclusive);
    await run(region, {}, { tasks: [sampleTask({ resources: empty(Resources, { cpu: 100, memoryMb: 1e7 }) })] });
    expect(region.statuses()).toEqual(["1 run running"]);
  });

  test("garbage collection removes neither a waiting batch job nor its old allocation", async () => {
    const region = await cutOff(0, "batch");
    await run(region, { stop: true });
    await region.leader.collectGarbage();
    await run(region, {});
    expect(jobOf(region).status).toBe("pending");
    await region.leader.collectGarbage();
    await passAlone(region, 140);
    expect(region.real()).toEqual([0, 1]);
  });

  test("the wait begins again if the node was in contact without reporting", async () => {
    const region = await cutOff(80);
    await region.nodes.register(sampleNode(1));
    await region.pass(90);
    expect(region.statuses()).toEqual(["1 run unknown"]);
    await region.pass(60);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
  });

  test("the replacement starts if the wait ends just as a disconnected node goes down", async () => {
    const region = await cutOffBesideLostAfter();
    region.leader.lead(false);
    await region.pass(120);
    region.leader.lead(true);
    await region.pass(100);
    expect(region.statuses()).toEqual(["1 stop lost", "2 run running"]);
  });

  test("the explanation of the job names the wait", async () => {
    const region = await cutOff(50);
    await run(region, changed);
    const [scope, nowMs] = [{ group: undefined, node: undefined }, region.clock.nowMs()];
    const { waits } = withoutPauses(explainJob(region.store, jobOf(region), scope, nowMs));
    expect(waits).toMatchObject([{ kind: "predecessor", message: expect.stringContaining("on node node-1") }]);
    expect(waits?.[0]?.untilMs).toBeGreaterThan(nowMs);
  });
});

test("the drain of a disconnected node ends at its deadline, although an allocation has not ended", async () => {
  const region = await cutOffBesideLostAfter();
  await drain(region);
  await region.pass(4);
  expect([region.status(1), region.statuses()]).toEqual(["disconnected", ["1 stop unknown"]]);
  expect(region.store.nodes.get(sampleNode(1).id)?.lastDrain?.status).toBe("complete");
});
