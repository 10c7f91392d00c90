import { expect, test } from "vitest";
import { err, ok, Prng, type Result } from "#core/base";
import { CSIInfo, type Node, TaskCSIPluginConfig } from "#core/model";
import { empty } from "#core/schema";
import { ManualTime } from "#test/clients";
import { regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { Nodes } from "./nodes.ts";

const fleet = Array.from({ length: 100 }, (_, number) => sampleNode(number));
const noLeader = err("no_leader", "No cluster leader");

async function watchedFleet(backlog: number) {
  const [region, clock] = [regionBook(fleet), new ManualTime()];
  const leader = { backlog, isLeading: true, confirmation: ok(undefined) as Result<void> };
  const nodes = new Nodes({
    store: () => region.store,
    async propose(command) {
      const { outcome, changes } = region.apply(command);
      return outcome.ok ? ok({ ...outcome.value, index: changes.index }) : outcome;
    },
    clock,
    random: new Prng(1),
    heard: () => 10_000,
    nodeEvaluations: () => [],
    after: (delayMs, run) => void clock.after(delayMs, run),
    afterInput: (run) => void clock.after(0, run),
    current: () => Promise.resolve(leader.confirmation),
    isLeading: () => leader.isLeading,
    backlog: () => leader.backlog,
  });
  const sizes: number[] = [];
  for (const { id } of fleet) await nodes.watch(id, "s", ({ isFull, changed }) => isFull || sizes.push(changed.length));
  const placeEverywhere = (id: string): Promise<void> => {
    region.register(sampleJob({ id, type: "system" }));
    region.run({ jobId: id, type: "system" });
    nodes.changed(region.store.finish());
    return clock.pass(10);
  };
  return { region, nodes, leader, clock, sizes, placeEverywhere };
}

test("nodes get their allocations at once while the scheduler keeps up", async () => {
  const { sizes, placeEverywhere } = await watchedFleet(0);
  await placeEverywhere("first");
  expect(sizes).toEqual(fleet.map(() => 1));
});

test("the allocations of several jobs share a message while the scheduler has a backlog", async () => {
  const { sizes, clock, placeEverywhere } = await watchedFleet(1000);
  await placeEverywhere("first");
  await placeEverywhere("second");
  await clock.pass(100);
  expect(sizes).toEqual(fleet.map(() => 2));
});

test("a leader needs no majority to accept a heartbeat, but needs one to refuse it", async () => {
  const { nodes, leader } = await watchedFleet(0);
  leader.confirmation = noLeader;
  expect(await nodes.heartbeat(sampleNode(1).id, "s", "ready")).toEqual(ok({ heartbeatTtlMs: 10_000 }));
  expect(await nodes.heartbeat(sampleNode(1).id, "wrong", "ready")).toEqual(noLeader);
  leader.isLeading = false;
  expect(await nodes.heartbeat(sampleNode(1).id, "s", "ready")).toEqual(noLeader);
});

test("a node counts as an instance of a CSI plugin only if the servers have placed that instance on it", async () => {
  const { region, nodes } = await watchedFleet(0);
  const csiPluginConfig = empty(TaskCSIPluginConfig, { id: "disks", type: "node" });
  const taskGroups = [sampleGroup({ count: 1, tasks: [sampleTask({ csiPluginConfig })] })];
  region.register(sampleJob({ id: "plugin", taskGroups }));
  region.run({ jobId: "plugin" });
  const [{ allocations, nodes: known }, [slot = -1]] = [region.store, region.slots("plugin")];
  const hostId = known.idAt(allocations.columns.node.get(slot));
  const acceptedFrom = async (node: Node = sampleNode(0), allocId = allocations.idAt(slot)): Promise<string[][]> => {
    const info = empty(CSIInfo, { allocId, healthy: true });
    const plugins = { disks: info, other: info };
    const registered = await nodes.register({ ...node, csiControllerPlugins: plugins, csiNodePlugins: plugins });
    expect(registered).toMatchObject({ ok: true });
    const stored = known.get(node.id);
    return [stored?.csiControllerPlugins, stored?.csiNodePlugins].map((each) => Object.keys(each ?? {}));
  };
  const [host, stranger] = [fleet.find(({ id }) => id === hostId), fleet.find(({ id }) => id !== hostId)];
  expect(await acceptedFrom(stranger)).toEqual([[], []]);
  expect(await acceptedFrom(host, "")).toEqual([[], []]);
  expect(await acceptedFrom(host)).toEqual([[], ["disks"]]);
});
