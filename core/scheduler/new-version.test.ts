import { describe, expect, test } from "vitest";
import { type Constraint, type Job, Resources, type Task } from "#core/model";
import type { Decision } from "#core/scheduler";
import { empty } from "#core/schema";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

const types = ["service", "batch", "system"] as const;

function web(count: number, known: Partial<Job> = {}): Job {
  return sampleJob({ taskGroups: [sampleGroup({ count })], ...known });
}

/** A region with two nodes, the second of which is in the datacenter `dc2`. The job runs on both. */
function running(job: Job): RegionBook {
  const book = regionBook([sampleNode(1), sampleNode(2, { datacenter: "dc2", computedClass: "v1:2" })], [job]);
  book.run({ type: job.type });
  expect(nodesOf(book, book.slots())).toEqual(["node-1", "node-2"]);
  return book;
}

function nodesOf({ store }: RegionBook, slots: readonly number[]): string[] {
  return slots.map((slot) => store.nodes.at(store.allocations.columns.node.get(slot))?.name ?? "").toSorted();
}

function placedOn({ store }: RegionBook, { placed }: Decision): string[] {
  return placed.flatMap(({ placements }) => placements.map(({ node }) => store.nodes.at(node)?.name ?? ""));
}

const distinctHosts: Constraint = { lTarget: "", operand: "distinct_hosts", rTarget: "true" };
const onlyOn = (name: string): Constraint => ({ lTarget: "${node.unique.name}", operand: "=", rTarget: name });

describe("a version for which no node has room", () => {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 50, memoryMb: 100_000 }) })];

  test.each(types)("does not stop the allocations of a %s job", (type) => {
    const book = running(web(2, { type }));
    book.register(web(2, { type, taskGroups: [sampleGroup({ count: 2, tasks })] }));
    const decision = book.run({ type });
    expect([decision.stopped, decision.placed]).toEqual([[], []]);
    expect(decision.queued.get("web")).toBe(2);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ destructiveUpdate: 2 });
  });

  test("still stops an old allocation if another group has taken its resources", () => {
    const group = (name: string, memoryMb: number): ReturnType<typeof sampleGroup> =>
      sampleGroup({ name, tasks: [sampleTask({ resources: empty(Resources, { cpu: 50, memoryMb }) })] });
    const book = regionBook([sampleNode(1)], [web(0, { taskGroups: [group("a", 4000), group("b", 4000)] })]);
    book.run();
    book.register(web(0, { taskGroups: [group("a", 5000), group("b", 5000)] }));
    const decision = book.run();
    expect(book.names(decision.stopped.map(({ slot }) => slot))).toEqual(["web.a[0]", "web.b[0]"]);
    expect([placedOn(book, decision), decision.queued.get("b")]).toEqual([["node-1"], 1]);
  });
});

describe("a version that rules out some nodes", () => {
  const changes: Record<string, Partial<Job>> = {
    "a constraint": { constraints: [onlyOn("node-2")] },
    "other datacenters": { datacenters: ["dc2"] },
  };

  test.each(Object.entries(changes))("moves the allocations away from them after %s", (_, change) => {
    const book = running(web(2));
    book.register(web(2, change));
    const decision = book.run();
    expect([nodesOf(book, decision.moved), placedOn(book, decision)]).toEqual([["node-2"], ["node-2"]]);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ destructiveUpdate: 1, inPlaceUpdate: 1 });
  });

  test.each(Object.entries(changes))("stops a system job on them after %s", (_, change) => {
    const book = running(web(1, { type: "system" }));
    book.register(web(1, { type: "system", ...change }));
    const decision = book.run({ type: "system" });
    expect([nodesOf(book, decision.moved), decision.placed]).toEqual([["node-2"], []]);
    expect(
      nodesOf(
        book,
        decision.stopped.map(({ slot }) => slot),
      ),
    ).toEqual(["node-1"]);
  });

  const impossible = [{ constraints: [onlyOn("nowhere")] }, { datacenters: ["nowhere"] }];

  test.each(impossible)("is a destructive update that fails to place if no node suits %j", (change) => {
    const book = running(web(2));
    book.register(web(2, change));
    const decision = book.run();
    expect([decision.stopped, decision.moved, decision.queued.get("web")]).toEqual([[], [], 2]);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ destructiveUpdate: 2, inPlaceUpdate: 0 });
    expect([...decision.failures.keys()]).toEqual(["web"]);
  });
});

describe("a version that asks for distinct hosts", () => {
  test.each(["job", "group"])("moves allocations of the same %s away from each other", (level) => {
    const constraints = [distinctHosts];
    const names = level === "job" ? ["a", "b"] : ["web"];
    const groups = (known = {}): Partial<Job> => ({
      taskGroups: names.map((name) => sampleGroup({ name, count: 2 / names.length, ...known })),
    });
    const book = regionBook([sampleNode(1)], [web(0, groups())]);
    book.run();
    book.addNodes(sampleNode(2));
    book.register(web(0, level === "job" ? { ...groups(), constraints } : groups({ constraints })));
    const decision = book.run();
    expect([nodesOf(book, decision.moved), placedOn(book, decision)]).toEqual([["node-1"], ["node-2"]]);
    const next = book.decide();
    expect([next.stopped, next.placed]).toEqual([[], []]);
  });

  test("moves allocations away from others with the same property", () => {
    const book = running(web(2));
    book.addNodes(sampleNode(3, { datacenter: "dc3" }));
    const property = { lTarget: "${attr.kernel.name}", operand: "distinct_property", rTarget: "1" } as const;
    book.register(web(2, { constraints: [property] }));
    expect(book.run().annotations.desiredTgUpdates?.["web"]).toMatchObject({ destructiveUpdate: 1, inPlaceUpdate: 1 });
  });
});

test.each(["node-1", "node-2"])(
  "an old allocation with distinct hosts does not stay beside a new one on %s",
  (name) => {
    const book = running(web(2, { constraints: [distinctHosts] }));
    book.register(web(2, { constraints: [distinctHosts, onlyOn(name)], meta: { changed: "yes" } }));
    book.run();
    const live = book.slots().filter((slot) => book.store.allocations.isLiveAt(slot));
    expect(nodesOf(book, live).filter((each) => each === name)).toEqual([name]);
  },
);

describe("an old allocation with a distinct property whose replacement finds no place", () => {
  const apart: Constraint = { lTarget: "${node.datacenter}", operand: "distinct_property", rTarget: "1" };

  function nodesAfterUpdate(book: RegionBook, allowed: string): string[] {
    book.register(web(2, { constraints: [apart, onlyOn(allowed)], meta: { changed: "yes" } }));
    book.run();
    const live = book.slots().filter((slot) => book.store.allocations.isLiveAt(slot));
    return nodesOf(book, live);
  }

  test.each([
    ["dc1", "node-1"],
    ["dc2", "node-2"],
  ])("does not stay beside a new one in %s", (datacenter, neighbour) => {
    const book = running(web(2, { constraints: [apart] }));
    book.addNodes(sampleNode(3, { datacenter }));
    const nodes = nodesAfterUpdate(book, "node-3");
    expect(nodes).toContain("node-3");
    expect(nodes).not.toContain(neighbour);
  });

  test.each(["dc1", "dc2"])("stays if nothing was placed and the second node is now in %s", (datacenter) => {
    const book = running(web(2, { constraints: [apart] }));
    book.addNodes(sampleNode(2, { datacenter }));
    expect(nodesAfterUpdate(book, "nowhere")).toEqual(["node-1", "node-2"]);
  });
});

describe("a version that changes the lifecycle of a task", () => {
  function withHelper(lifecycle: Task["lifecycle"]): Job {
    const tasks = [sampleTask(), sampleTask({ name: "helper", lifecycle })];
    return sampleJob({ taskGroups: [sampleGroup({ tasks })] });
  }

  test.each([
    [{ hook: "prestart", sidecar: false }, { hook: "prestart", sidecar: true }, "destructiveUpdate"],
    [null, { hook: "poststop", sidecar: false }, "destructiveUpdate"],
    [{ hook: "poststart", sidecar: false }, null, "destructiveUpdate"],
    [null, { hook: "prestart", sidecar: true }, "inPlaceUpdate"],
  ])("from %j to %j counts as %s", (before, after, kind) => {
    const book = regionBook([sampleNode(1)], [withHelper(before)]);
    book.run();
    book.register(withHelper(after));
    expect(book.run().annotations.desiredTgUpdates?.["web"]).toMatchObject({ [kind]: 1 });
  });
});
