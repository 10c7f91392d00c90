import { expect, test } from "vitest";
import { type Job, ReschedulePolicy, type TaskGroup, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { RolloutWorld, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

function web(text: string, canary = 0, group: Partial<TaskGroup> = {}): Job {
  const update = empty(UpdateStrategy, { maxParallel: 1, canary });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ taskGroups: [sampleGroup({ count: 3, tasks, update, ...group })] });
}

function running(job: Job): RolloutWorld {
  const world = new RolloutWorld(1);
  world.register(job);
  return world.pass(10);
}

const slotsOf = ({ store }: RolloutWorld): number[] => store.allocations.ofJob("default", "web");

function liveVersions(world: RolloutWorld): number[] {
  const { allocations } = world.store;
  const live = slotsOf(world).filter((slot) => allocations.isLiveAt(slot));
  return live.map((slot) => allocations.jobAt(slot).version).toSorted((left, right) => left - right);
}

function collectDuringOutage(world: RolloutWorld): void {
  world.loseNode(1);
  world.collectGarbage();
  // A deployment becomes garbage only after its allocations are gone.
  world.collectGarbage();
  world.addNode(1);
}

test.each([
  ["waits for a promotion", 1, { healthyAfter: 1 }, [0, 0, 0, 1]],
  ["has a failed canary", 1, { failsAfter: 1 }, [0, 0, 0]],
  ["has a failed step", 0, { failsAfter: 1 }, [0, 0]],
])("lost instances return in the old version if the rollout %s", (_, canary, fate, versions) => {
  const world = running(web("one"));
  world.fate = (version) => (version === 1 ? fate : { healthyAfter: 1 });
  world.register(web("two", canary));
  collectDuringOutage(world.pass(5));
  expect(liveVersions(world.pass(5))).toEqual(versions);
});

test("a running canary does not count as the replacement of a lost instance", () => {
  const on = (number: number): Partial<TaskGroup> => ({
    constraints: [{ lTarget: "${node.unique.name}", operand: "=", rTarget: sampleNode(number).name }],
  });
  const world = running(web("one", 0, on(1)));
  world.addNode(2);
  world.register(web("two", 3, on(2)));
  collectDuringOutage(world.pass(10));
  expect(liveVersions(world)).toEqual([0, 0, 0, 1, 1, 1]);
});

test("an instance that waits for room gets no new reschedule attempts", () => {
  const reschedulePolicy = empty(ReschedulePolicy, { attempts: 1, intervalNs: 3600e9, delayFunction: "constant" });
  const world = new RolloutWorld(1);
  world.fate = () => ({ failsAfter: 10 });
  world.register(web("one", 0, { count: 1, update: null, reschedulePolicy }));
  collectDuringOutage(world.pass(15));
  expect(liveVersions(world)).toEqual([0]);
  expect(liveVersions(world.pass(15))).toEqual([]);
});

test.each<[string, (world: RolloutWorld) => void]>([
  ["they are replaced", (world) => world.addNode(2)],
  ["the group is scaled down", (world) => world.register(web("one", 0, { count: 0 }))],
  ["the group is removed", (world) => world.register(web("one", 0, { name: "other" }))],
  ["the job is stopped", (world) => world.register({ ...web("one"), stop: true })],
])("lost instances are collected once %s", (_, change) => {
  const world = running(web("one"));
  world.loseNode(1);
  change(world);
  world.collectGarbage();
  expect(slotsOf(world)).toHaveLength(liveVersions(world).length);
});

test("a version whose allocations were all collected is not rolled out a second time", () => {
  const world = running({ ...web("one", 0, { count: 1 }), type: "system" });
  collectDuringOutage(world);
  expect(liveVersions(world)).toEqual([0]);
  expect(world.store.latestDeployment("default", "web")?.status).toBe("successful");
});

test("the replacement of a lost canary does not extend the progress deadline", () => {
  const world = running(web("one"));
  const update = empty(UpdateStrategy, { maxParallel: 1, canary: 1, progressDeadlineNs: 60e9 });
  world.fate = () => ({});
  world.register(web("two", 1, { update }));
  collectDuringOutage(world.pass(50));
  expect(world.pass(15).store.latestDeployment("default", "web")?.status).toBe("failed");
});
