import { expect, test } from "vitest";
import {
  type DriverInfo,
  HostVolume,
  type Job,
  type Node,
  RequestedDevice,
  type TaskGroup,
  UpdateStrategy,
  VolumeRequest,
} from "#core/model";
import { empty } from "#core/schema";
import {
  nodeWithDevices,
  RolloutWorld,
  sampleGpus,
  sampleGroup,
  sampleJob,
  sampleNode,
  sampleTask,
} from "#test/models";

function daemon(text: string, maxParallel = 1, name = "web"): Job {
  const update = empty(UpdateStrategy, { maxParallel });
  const tasks = [sampleTask({ config: { command: "/bin/true", args: [text] } })];
  return sampleJob({ type: "system", taskGroups: [sampleGroup({ name, count: 1, tasks, update })] });
}

/** Lets a rollout fail on the first of two nodes, and then loses the second. */
function failAndLose(world: RolloutWorld): void {
  world.fate = () => ({ failsAfter: 1 });
  world.register(daemon("broken"));
  world.pass(5).loseNode(2);
}

function versionsAfterReturn(world: RolloutWorld): number[] {
  world.addNode(2);
  const { allocations } = world.store;
  const live = allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  return live.map((slot) => allocations.jobAt(slot).version);
}

test.each([
  ["the latest stable version", daemon("two"), 1],
  ["a later version that needed no rollout", daemon("two", 0), 1],
  ["the new version of a group that the old one lacks", daemon("two", 1, "other"), 2],
])("after a failed rollout and the loss of all old allocations, a node gets %s", (_, second, version) => {
  const world = new RolloutWorld(2);
  world.register(daemon("one"));
  world.pass(10).register(second);
  failAndLose(world.pass(30));
  world.collectGarbage();
  expect(versionsAfterReturn(world)).toEqual([version]);
});

test("without a stable version, a node that returns gets one that was healthy", () => {
  const world = new RolloutWorld(2);
  const fates = [{ failsAfter: 5 }, { healthyAfter: 1 }];
  world.fate = () => fates.shift() ?? {};
  world.register(daemon("one"));
  failAndLose(world.pass(10));
  expect(versionsAfterReturn(world)).toEqual([0]);
});

function liveVersions({ store: { allocations } }: RolloutWorld): number[] {
  const live = allocations.ofJob("default", "web").filter((slot) => allocations.isLiveAt(slot));
  return live.map((slot) => allocations.jobAt(slot).version).sort((left, right) => left - right);
}

function putNode(world: RolloutWorld, node: Node): void {
  world.apply({ name: "nodeRegister", payload: { node, evaluations: [] } });
}

/** Runs a job on three nodes, and then takes the drivers from two of them. */
function withoutDrivers(job: Job): RolloutWorld {
  const world = new RolloutWorld(3);
  world.register(job);
  world.pass(60);
  for (const number of [2, 3]) putNode(world, { ...sampleNode(number), drivers: {}, computedClass: "faulty" });
  return world;
}

test("a node whose driver is away keeps its allocation, and gets the new version when the driver is back", () => {
  const world = withoutDrivers(daemon("one"));
  world.register(daemon("two"));
  expect(liveVersions(world.pass(60))).toEqual([0, 0, 1]);
  for (const number of [2, 3]) world.addNode(number);
  expect(liveVersions(world.pass(120))).toEqual([1, 1, 1]);
});

test("a new version that needs a driver which a node lacks stops the allocation there", () => {
  const world = withoutDrivers(daemon("one"));
  const [group] = daemon("two").taskGroups ?? [];
  const tasks = [sampleTask(), sampleTask({ name: "other", driver: "exec" })];
  const drivers = { ...sampleNode(1).drivers, exec: sampleNode(1).drivers?.["raw_exec"] as DriverInfo };
  putNode(world, sampleNode(1, { drivers }));
  world.register({ ...daemon("two"), taskGroups: [sampleGroup({ ...group, tasks })] });
  expect(liveVersions(world.pass(60))).toEqual([1]);
});

test.each(["system", "service"] as const)("an update in place keeps a %s allocation whose driver is away", (type) => {
  const [group] = daemon("one").taskGroups ?? [];
  const job = { ...daemon("one"), type, taskGroups: [sampleGroup({ ...group, count: type === "system" ? 1 : 3 })] };
  const world = withoutDrivers({ ...job, constraints: [{ lTarget: "", operand: "distinct_hosts", rTarget: "" }] });
  world.register({ ...(world.store.job("default", "web") as Job), priority: 60 });
  expect([liveVersions(world.pass(60)), world.store.allocations.ofJob("default", "web").length]).toEqual([
    [1, 1, 1],
    3,
  ]);
});

test("a constraint on an attribute of a driver that is away does not stop an allocation", () => {
  const world = new RolloutWorld(0);
  const constraints = [{ lTarget: "${attr.driver.raw_exec.version}", operand: "is_set", rTarget: "" }];
  const attributes = { ...sampleNode(1).attributes, "driver.raw_exec.version": "1" };
  for (const number of [1, 2]) putNode(world, sampleNode(number, { attributes }));
  world.register({ ...daemon("one"), constraints });
  putNode(world.pass(60), { ...sampleNode(2), drivers: {}, computedClass: "faulty" });
  world.register({ ...daemon("two"), constraints });
  expect(liveVersions(world.pass(60))).toEqual([0, 1]);
});

test("a new version that no node can take at the moment is reported as blocked", () => {
  const world = withoutDrivers(daemon("one"));
  putNode(world, { ...sampleNode(1), drivers: {}, computedClass: "faulty" });
  world.register(daemon("two"));
  expect([liveVersions(world.pass(60)), world.isBlocked]).toEqual([[0, 0, 0], true]);
});

function withGroup(job: Job, changes: Partial<TaskGroup>): Job {
  return { ...job, taskGroups: [sampleGroup({ ...job.taskGroups?.[0], ...changes })] };
}

test("a new version that asks for another device stops the allocations on nodes without it", () => {
  const world = new RolloutWorld(0);
  for (const [at, model] of ["a100", "t4"].entries())
    putNode(world, { ...nodeWithDevices(at + 1, sampleGpus(model, model)), computedClass: model });
  for (const name of ["gpu", "acme/gpu/a100"]) {
    const resources = { ...sampleTask().resources!, devices: [empty(RequestedDevice, { name, count: 1 })] };
    world.register(withGroup(daemon(""), { tasks: [sampleTask({ resources })] }));
    world.pass(60);
  }
  expect(liveVersions(world)).toEqual([1]);
});

test.each([
  ["keeps", true, [0, 1]],
  ["stops", false, [1]],
])("an unavailable volume %s an allocation if its use by that allocation is %s", (_, wasUsed, versions) => {
  const world = new RolloutWorld(2);
  const putVolume = (number: number, state: HostVolume["state"]): void => {
    const requestedCapabilities = [{ accessMode: "single-node-writer", attachmentMode: "file-system" }];
    const place = { id: `volume-${number}`, namespace: "default", name: "data", nodeId: sampleNode(number).id };
    world.store.volumes.put(empty(HostVolume, { ...place, state, requestedCapabilities }));
  };
  const volumes = { data: empty(VolumeRequest, { name: "data", type: "host", source: "data" }) };
  for (const number of [1, 2]) putVolume(number, "ready");
  world.register(withGroup(daemon("one"), { volumes: wasUsed ? volumes : null }));
  world.pass(60);
  putVolume(2, "unavailable");
  world.register(withGroup(daemon("two"), { volumes }));
  expect(liveVersions(world.pass(60))).toEqual(versions);
});
