import { expect, test } from "vitest";
import { Permissions, unknownCaller } from "#core/acl";
import { orThrow } from "#core/base";
import { AllocationDetails } from "#core/model";
import { empty } from "#core/schema";
import { encodeBinary } from "#core/wire";
import { regionBook, sampleJob, sampleNode } from "#test/models";
import { EventBroker, type Subscription } from "./broker.ts";
import { forbiddenTopic, parseTopics } from "./interest.ts";

const region = regionBook([sampleNode(1)], [sampleJob()]);
region.run({ jobId: "web" });
const [slot = 0] = region.store.allocations.ofJob("default", "web");

function world(batchesMax = 100) {
  const broker = new EventBroker({ monotonicMs: () => 0 }, batchesMax);
  let index = 0;
  const rows = [{ table: "jobs", id: "web", namespace: "default", kind: "upsert" }] as const;
  return {
    broker,
    change: (allocations: number, entryBytes = 0) =>
      broker.changed(
        {
          index: ++index,
          entryBytes,
          rows,
          allocations: Array.from({ length: allocations }, () => ({ slot, event: "client" })),
        },
        region.store,
      ),
    subscribe: (topic: string, from: number, owner?: string): Subscription => {
      const interest = {
        topics: orThrow(parseTopics(topic.split(","))),
        namespace: "*",
        permissions: Permissions.management,
        owner,
      };
      return orThrow(broker.subscribe(interest, from, () => undefined));
    },
  };
}

const indexesOf = (subscription: Subscription): number[] => orThrow(subscription.take()).map(({ index }) => index);

test("a subscriber resumes at its index, or at the oldest one that is kept", () => {
  const { change, subscribe } = world(3);
  for (let count = 0; count < 5; count++) change(0);
  expect([0, 1, 4].map((from) => indexesOf(subscribe("Job:web", from)))).toEqual([[], [3, 4, 5], [4, 5]]);
});

test("a change of many allocations is not recorded without a subscriber, and a later stream starts after it", () => {
  const { change, subscribe } = world();
  for (const allocations of [1, 1000, 1]) change(allocations);
  expect(indexesOf(subscribe("Job", 1))).toEqual([1, 2, 3]);
  const late = subscribe("Allocation", 1);
  change(1000);
  expect(indexesOf(late)).toEqual([3, 4]);
});

test("a subscriber that does not read is cut off, and the others are not", () => {
  const { change, subscribe } = world();
  const [slow, quick] = [subscribe("Job", 0), subscribe("Job", 0)];
  for (let count = 0; count <= 20_000; count++) {
    change(0);
    orThrow(quick.take());
  }
  expect(slow.take()).toMatchObject({ failure: { code: "too_many" } });
});

test("one owner cannot take all subscriptions, and an unknown caller may not subscribe to any topic", () => {
  const { subscribe } = world();
  for (let count = 0; count < 64; count++) subscribe("Job", 0, "red");
  expect(() => subscribe("Job", 0, "red")).toThrow("64 event streams");
  expect(() => subscribe("Job", 0, "blue")).not.toThrow();
  const { permissions } = unknownCaller;
  for (const topic of ["*", "Variable", "Job", "Node", "Weather"])
    expect(forbiddenTopic({ topics: [{ topic, key: "*" }], namespace: "*", permissions })).toBe(topic);
});

test.each([
  ["Job:web,Job:other", ["Job"]],
  ["Job:other,Allocation:web", ["Allocation"]],
  ["Job:other,*:web", ["Job", "Allocation"]],
  ["Node:web,*:other", []],
])("each key of %s applies to its own topic", (topics, expected) => {
  const { change, subscribe } = world();
  const subscription = subscribe(topics, 0);
  change(1);
  const events = orThrow(subscription.take()).flatMap((batch) => batch.events);
  expect(events.map(({ topic }) => topic)).toEqual(expected);
});

test("a misspelled topic is refused, but one that may exist elsewhere is not", () => {
  for (const topic of ["Jobs", "job:web"])
    expect(parseTopics(["Node", topic])).toMatchObject({ failure: { message: expect.stringContaining('mean "Job"') } });
  expect(parseTopics(["Operator", "*:web", "NodePool"]).ok).toBe(true);
});

test("restoring a snapshot ends all streams and clears the history", () => {
  const { broker, change, subscribe } = world();
  const open = subscribe("Job", 0);
  change(0);
  broker.stateReplaced();
  change(0);
  expect(open.take().ok).toBe(false);
  expect(indexesOf(subscribe("Job", 1))).toEqual([2]);
});

test("an event shows an allocation as it was, even if it is encoded after the allocation has changed", () => {
  const report = (clientDescription: string): void => {
    const details = encodeBinary(AllocationDetails, empty(AllocationDetails, { clientDescription }));
    // The store reuses the memory of the previous report, and writes the new one there.
    region.store.allocations.setPart("details", slot, new Uint8Array(0));
    for (let round = 0; round < 2; round++) region.store.allocations.recycle();
    region.store.allocations.setPart("details", slot, details);
  };
  const { change, subscribe } = world();
  const subscription = subscribe("Allocation", 0);
  report("before");
  change(1);
  report("behind");
  region.store.allocations.setStatuses(slot, "stop", "complete");
  const [event] = orThrow(subscription.take()).flatMap(({ events }) => events);
  expect(JSON.parse(event?.payload() ?? "")).toMatchObject({
    Allocation: { ID: event?.key, ClientStatus: "pending", ClientDescription: "before" },
  });
});

test("a subscriber that leaves a few large changes unread is cut off, but not one that has nothing to read", () => {
  const { change, subscribe } = world();
  const [slow, quick, idle] = [subscribe("Job", 0), subscribe("Job", 0), subscribe("Node", 0)];
  for (let count = 0; count < 200; count++) {
    change(0, 1024 * 1024);
    orThrow(quick.take());
  }
  expect(slow.take()).toMatchObject({ failure: { code: "too_many" } });
  expect(indexesOf(idle)).toEqual([]);
});
