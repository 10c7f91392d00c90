import { expect, test } from "vitest";
import { err, ok, Prng, type Result } from "#core/base";
import { ManualTime } from "#test/clients";
import { regionBook, sampleJob, sampleNode } from "#test/support";
import { Nodes } from "./nodes.ts";

const fleet = Array.from({ length: 100 }, (_, number) => sampleNode(number));
const noLeader = err("no_leader", "No cluster leader");

async function watchedFleet(backlog: number) {
  const [region, clock] = [regionBook(fleet), new ManualTime()];
  const leader = { backlog, isLeading: true, confirmation: ok(undefined) as Result<void> };
  const nodes = new Nodes({
    store: () => region.store,
    propose: () => Promise.resolve(noLeader),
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
  return { nodes, leader, clock, sizes, placeEverywhere };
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
