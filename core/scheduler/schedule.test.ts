import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import { type Job, type Node, NodePool, ReschedulePolicy } from "#core/model";
import { blockedEvaluation, type Decision, type PlannedPlacement, scheduleInSteps } from "#core/scheduler";
import { empty } from "#core/schema";
import { readAllocation } from "#core/store";
import {
  type RegionBook,
  regionBook,
  sampleEvaluation,
  sampleGroup,
  sampleJob,
  sampleNode,
  sampleTask,
} from "#test/models";

function region(nodes: number, jobs: readonly Job[] = []): RegionBook {
  return regionBook(
    Array.from({ length: nodes }, (_, at) => sampleNode(at + 1)),
    jobs,
  );
}

function web(count: number, known: Partial<Job> = {}): Job {
  return sampleJob({ taskGroups: [sampleGroup({ count })], ...known });
}

const placements = (decision: Decision): PlannedPlacement[] => decision.placed.flatMap((group) => group.placements);
const indexesOf = (decision: Decision): number[] => placements(decision).map(({ nameIndex }) => nameIndex);
const nodesOf = (decision: Decision): Set<number> => new Set(placements(decision).map(({ node }) => node));
const stoppedNames = (book: RegionBook, decision: Decision): string[] =>
  book.names(decision.stopped.map(({ slot }) => slot));

function withNode(book: RegionBook, slot: number, known: Partial<Node>): void {
  const node = book.store.nodes.at(slot) as Node;
  const payload = { nodeId: node.id, status: known.status ?? "ready", event: null, evaluations: [] };
  book.apply({ name: "nodeStatusUpdate", payload: { ...payload, evaluatedIndex: 0 } });
}

describe("counts", () => {
  test("missing allocations get the lowest free names", () => {
    const decision = region(3, [web(3)]).decide();
    expect(indexesOf(decision)).toEqual([0, 1, 2]);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ place: 3, ignore: 0 });
  });

  test("surplus allocations are stopped, beginning with the highest names", () => {
    const book = region(3, [web(3)]);
    book.run();
    book.register(web(1));
    const decision = book.decide();
    expect(stoppedNames(book, decision)).toEqual(["web.web[1]", "web.web[2]"]);
    expect(decision.placed).toEqual([]);
  });

  test("stopping a job stops all its allocations", () => {
    const book = region(2, [web(2)]);
    book.run();
    book.register(web(2, { stop: true }));
    expect(book.decide().stopped).toHaveLength(2);
  });

  test("nothing changes if the allocations already match the job", () => {
    const book = region(2, [web(2)]);
    book.run();
    const decision = book.decide();
    expect([decision.placed, decision.stopped]).toEqual([[], []]);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ ignore: 2 });
  });

  test("a group may be named like a property of every JavaScript object", () => {
    const book = region(0, [web(1, { taskGroups: [sampleGroup({ name: "constructor" })] })]);
    const decision = book.decide();
    expect([...decision.queued]).toEqual([["constructor", 1]]);
  });
});

describe("a large job", () => {
  const tasks = [sampleTask({ resources: { ...sampleTask().resources!, cpu: 1, memoryMb: 1 } })];
  const ephemeralDisk = { sizeMb: 0, sticky: false, migrate: false };

  /** Schedules the job, and calls `between` after each step. Returns the number of steps and the decision. */
  function inSteps({ store }: RegionBook, between: () => void = () => {}): { steps: number; decision: Decision } {
    const held = store.hold();
    const scheduling = scheduleInSteps(sampleEvaluation(), { store, random: new Prng(1), nowMs: 0 });
    for (let steps = 1; ; steps++) {
      const step = scheduling.next();
      if (!step.done) {
        between();
        continue;
      }
      held[Symbol.dispose]();
      return { steps, decision: step.value };
    }
  }

  test.each(["service", "system"] as const)("of type %s is scheduled in many steps", (type) => {
    const book = region(1000, [web(1000, { type, taskGroups: [sampleGroup({ count: 1000, tasks, ephemeralDisk })] })]);
    const { steps, decision } = inSteps(book);
    expect(placements(decision)).toHaveLength(1000);
    expect(steps).toBeGreaterThan(9);
  });

  test.each(["service", "system"] as const)("of type %s avoids nodes that are removed between steps", (type) => {
    const book = region(5, [web(300, { type, taskGroups: [sampleGroup({ count: 300, tasks, ephemeralDisk })] })]);
    const gone = book.store.nodes.slotOf(sampleNode(2).id) as number;
    const reap = { allocationIds: null, evaluationIds: null, jobs: null, deploymentIds: null };
    const { decision } = inSteps(book, () => {
      book.apply({ name: "reap", payload: { ...reap, nodeIds: [sampleNode(2).id] } });
      // Without `store.hold()`, this node would reuse the slot of the removed one.
      book.addNodes(sampleNode(9));
    });
    expect(book.store.nodes.at(gone)).toBeUndefined();
    expect(nodesOf(decision).size).toBe(4);
    expect(nodesOf(decision)).not.toContain(gone);
  });
});

describe("a new job version", () => {
  const changed = (args: readonly string[]): Job =>
    web(2, {
      taskGroups: [sampleGroup({ count: 2, tasks: [sampleTask({ config: { command: "/bin/true", args } })] })],
    });

  test("that changes a task replaces each allocation with a new one of the same name", () => {
    const book = region(2, [web(2)]);
    book.run();
    book.register(changed(["x"]));
    const decision = book.decide();
    expect(indexesOf(decision)).toEqual([0, 1]);
    expect(placements(decision).map(({ placement }) => placement?.previousAllocation)).toEqual(
      decision.stopped.map(({ slot }) => book.store.allocations.idAt(slot)),
    );
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ destructiveUpdate: 2, place: 0 });
  });

  test("updates allocations in place if the change does not affect running tasks", () => {
    const book = region(2, [web(2)]);
    book.run();
    book.register(web(2, { taskGroups: [sampleGroup({ count: 2, maxRunDurationNs: 5 })] }));
    const decision = book.run();
    expect(decision.stopped).toEqual([]);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ inPlaceUpdate: 2 });
    expect(book.slots().map((slot) => book.store.allocations.jobAt(slot).version)).toEqual([1, 1]);
    expect(book.decide().moved).toEqual([]);
  });

  test.each(["service", "batch"] as const)("starts failed allocations of a %s job again", (type) => {
    const book = region(2, [web(2, { type })]);
    book.run({ type });
    book.report("failed", book.slots().slice(0, 1));
    expect(book.decide({ type }).placed).toEqual([]);
    book.register(web(2, { type, priority: 60 }));
    const decision = book.decide({ type });
    expect(indexesOf(decision)).toEqual([0]);
    expect(decision.annotations.desiredTgUpdates?.["web"]).toMatchObject({ destructiveUpdate: 1, inPlaceUpdate: 1 });
  });

  test("replaces each allocation of a system job on its own node", () => {
    const book = region(3, [web(1, { type: "system" })]);
    book.run({ type: "system" });
    book.register({ ...changed(["x"]), type: "system" });
    const decision = book.decide({ type: "system" });
    expect([decision.stopped.length, nodesOf(decision).size]).toEqual([3, 3]);
  });
});

describe("nodes", () => {
  test("that are lost have their allocations replaced elsewhere", () => {
    const book = region(2, [web(1)]);
    const [node] = nodesOf(book.run()) as unknown as [number];
    withNode(book, node, { status: "down" });
    const decision = book.decide();
    expect(decision.stopped).toMatchObject([
      { clientStatus: "lost", description: "alloc is lost since its node is down" },
    ]);
    expect(placements(decision)).toHaveLength(1);
    expect(nodesOf(decision)).not.toContain(node);
  });

  test("that return with finished batch work do not cause it to run again", () => {
    const book = region(1, [web(1, { type: "batch" })]);
    const [node] = nodesOf(book.run({ type: "batch" })) as unknown as [number];
    withNode(book, node, { status: "down" });
    expect(book.run({ type: "batch" }).queued.get("web")).toBe(1);
    book.report("complete", book.slots());
    withNode(book, node, { status: "ready" });
    expect(book.decide({ type: "batch" })).toMatchObject({ placed: [], stopped: [] });
  });

  test("that do not meet a constraint are filtered, and the metric names the constraint", () => {
    const constraints = [{ lTarget: "${attr.kernel.name}", operand: "=", rTarget: "plan9" }];
    const decision = region(2, [web(1, { constraints })]).decide();
    expect(decision.failures.get("web")).toMatchObject({
      nodesEvaluated: 2,
      nodesFiltered: 2,
      constraintFiltered: { "${attr.kernel.name} = plan9": 1, "computed class ineligible": 1 },
    });
    expect([...decision.classEligibility]).toEqual([[sampleNode(1).computedClass, false]]);
  });

  test("of very many classes are not all listed in a blocked evaluation", () => {
    const classEligibility = new Map(Array.from({ length: 20_000 }, (_, at) => [`v1:${at}`, at < 19_999]));
    const decision = { ...region(0, [web(1)]).decide(), classEligibility };
    const blocked = blockedEvaluation(sampleEvaluation(), decision, { id: "b", snapshotIndex: 1, nowMs: 1 });
    expect(Object.keys(blocked?.classEligibility ?? {})).toHaveLength(5000);
    expect(blocked?.classEligibility?.["v1:19999"]).toBe(false);
  });

  test("are checked quickly even against very expensive constraints", () => {
    const words = `${"a,".repeat(50_000)}b`;
    const pattern = { lTarget: "a".repeat(100_000), operand: "regexp", rTarget: "(?:a?){1000}$" };
    const list = { lTarget: words, operand: "set_contains", rTarget: words };
    const decide = (constraints: Job["constraints"]): Decision => region(1, [web(1, { constraints })]).decide();
    expect(placements(decide([list]))).toHaveLength(1);
    expect(placements(decide([{ ...pattern, lTarget: "a" }]))).toHaveLength(1);
    expect(placements(decide([pattern]))).toEqual([]);
  });

  test("without the driver are filtered", () => {
    const group = sampleGroup({ tasks: [sampleTask({ driver: "podman" })] });
    expect(
      region(1, [web(1, { taskGroups: [group] })])
        .decide()
        .failures.get("web"),
    ).toMatchObject({
      constraintFiltered: { "missing drivers": 1 },
    });
  });

  test("that are full are reported as exhausted, with the resource that ran out", () => {
    const huge = sampleTask();
    const group = sampleGroup({ tasks: [{ ...huge, resources: { ...huge.resources!, cpu: 900_000 } }] });
    expect(
      region(1, [web(1, { taskGroups: [group] })])
        .decide()
        .failures.get("web"),
    ).toMatchObject({
      nodesExhausted: 1,
      dimensionExhausted: { cpu: 1 },
      resourcesExhausted: { main: { cpu: 900_000 } },
    });
  });

  test("in other datacenters or pools are not considered", () => {
    expect(
      region(1, [web(1, { datacenters: ["dc9"] })])
        .decide()
        .failures.get("web"),
    ).toMatchObject({
      nodesEvaluated: 0,
      nodesInPool: 0,
    });
    const book = region(1);
    book.apply({ name: "nodePoolPut", payload: { pool: empty(NodePool, { name: "gpu" }) } });
    book.register(web(1, { nodePool: "gpu" }));
    expect(book.decide().failures.get("web")).toMatchObject({
      nodesEvaluated: 0,
      nodePool: "gpu",
    });
  });

  const distinct = [{ lTarget: "", operand: "distinct_hosts", rTarget: "true" }];

  test("take one allocation each if the job requires distinct hosts", () => {
    const decision = region(2, [web(3, { constraints: distinct })]).decide();
    expect(nodesOf(decision).size).toBe(2);
    expect(decision.failures.get("web")).toMatchObject({ constraintFiltered: { distinct_hosts: 2 } });
    expect(decision.queued.get("web")).toBe(1);
  });

  test("take one allocation each, across all groups, if the job requires distinct hosts", () => {
    const taskGroups = [sampleGroup({ name: "a" }), sampleGroup({ name: "b" })];
    const decision = region(2, [web(0, { constraints: distinct, taskGroups })]).decide();
    expect(nodesOf(decision).size).toBe(2);
    expect(
      region(1, [web(0, { constraints: distinct, taskGroups })])
        .decide()
        .queued.get("b"),
    ).toBe(1);
  });
});

describe("failed allocations", () => {
  const failing = (known: Partial<ReschedulePolicy>): Job =>
    web(2, {
      taskGroups: [sampleGroup({ count: 2, reschedulePolicy: empty(ReschedulePolicy, { unlimited: true, ...known }) })],
    });

  test("wait for a whole number of milliseconds, because the log cannot store any other time", () => {
    const book = region(3, [failing({ delayFunction: "constant", delayNs: 3_600_000_500_000 })]);
    book.run();
    book.report("failed", book.slots());
    expect(book.decide().followUps.map(({ waitUntilMs }) => waitUntilMs % 1)).toEqual([0]);
  });

  test("are replaced under their own names, whatever the order in which they failed", () => {
    const book = region(3, [failing({})]);
    book.run();
    const [zero, one] = book.slots() as [number, number];
    book.report("failed", [zero]);
    book.run();
    const again = book.slots().at(-1) as number;
    book.report("failed", [one, again]);
    book.run();
    const names = book.slots().map((slot) => readAllocation(book.store, slot).alloc);
    const nameOf = (id: string) => names.find((alloc) => alloc.id === id)?.name;
    const replaced = names.filter(({ previousAllocation }) => previousAllocation !== "");
    expect(replaced.map(({ previousAllocation }) => nameOf(previousAllocation))).toEqual(
      replaced.map(({ name }) => name),
    );
  });

  test("keep their reschedule history if no node has room for the replacement at first", () => {
    const book = region(1, [failing({})]);
    book.run();
    book.report("failed", book.slots());
    withNode(book, 0, { status: "disconnected" });
    expect(book.run().queued.get("web")).toBe(2);
    withNode(book, 0, { status: "ready" });
    const trackers = placements(book.decide()).map(({ placement }) => placement?.rescheduleTracker?.events?.length);
    expect(trackers).toEqual([1, 1]);
  });

  test("that are due within five seconds of each other wait for the same evaluation", () => {
    const book = region(2, [failing({ delayNs: 60e9 })]);
    book.run();
    const [zero, one] = book.slots() as [number, number];
    book.report("failed", [zero]);
    book.report("failed", [one]);
    const { postponed, followUps, annotations } = book.decide();
    expect(postponed).toEqual([{ evalId: followUps[0]?.id, slots: [zero, one] }]);
    expect(followUps).toMatchObject([{ triggeredBy: "alloc-failure", status: "pending" }]);
    expect(annotations.desiredTgUpdates?.["web"]).toMatchObject({ rescheduleLater: 2, place: 0 });
  });
});

describe("packing", () => {
  test("an allocation goes to the fullest node that has room", () => {
    const book = region(3, [sampleJob({ id: "other", taskGroups: [sampleGroup({ count: 1 })] }), web(1)]);
    const used = nodesOf(book.run({ jobId: "other" }));
    expect(nodesOf(book.decide())).toEqual(used);
  });

  test("no node is given more than it has", () => {
    const group = (cpu: number) =>
      sampleGroup({ count: 30, tasks: [sampleTask({ resources: { ...sampleTask().resources!, cpu } })] });
    const book = region(4, [web(0, { taskGroups: [group(700)] })]);
    const decision = book.run();
    expect(placements(decision)).toHaveLength(20);
    expect(decision.failures.get("web")?.coalescedFailures).toBe(9);
    const { nodes } = book.store;
    for (let slot = 0; slot < nodes.slotEnd; slot++) expect(nodes.columns.usedCpuMhz.get(slot)).toBe(3500);
  });

  test("stopping an allocation that has already failed does not free its resources twice", () => {
    const cpu = (count: number, share: number, version: string) => {
      const resources = { ...sampleTask().resources!, cpu: share };
      const config = { command: "/bin/true", args: [version] };
      return web(0, { taskGroups: [sampleGroup({ count, tasks: [sampleTask({ config, resources })] })] });
    };
    const book = region(1, [cpu(2, 1000, "a")]);
    book.run();
    book.report("failed", book.slots());
    book.register(cpu(2, 3000, "b"));
    expect(placements(book.decide())).toHaveLength(1);
  });

  test("dynamic ports differ within a node, and a static port is assigned once per node", () => {
    const network = { mode: "host", device: "", cidr: "", ip: "", hostname: "", mBits: 0, dns: null, cni: null };
    const port = { value: 0, to: 0, hostNetwork: "default", ignoreCollision: false };
    const dynamic = { ...network, reservedPorts: null, dynamicPorts: [{ ...port, label: "http" }] };
    const book = region(1, [web(0, { taskGroups: [sampleGroup({ count: 5, networks: [dynamic] })] })]);
    const ports = placements(book.decide()).flatMap(({ usage }) => usage.ports.map(({ value }) => value));
    expect(new Set(ports).size).toBe(5);
    const fixed = { ...network, dynamicPorts: null, reservedPorts: [{ ...port, label: "http", value: 8080 }] };
    book.register(web(0, { taskGroups: [sampleGroup({ count: 2, networks: [fixed] })] }));
    const decision = book.decide();
    expect(placements(decision)).toHaveLength(1);
    expect(decision.failures.get("web")?.dimensionExhausted).toEqual({
      "network: reserved port collision http=8080": 1,
    });
  });
});

test("the same evaluation with the same seed gives the same decision", () => {
  const [left, right] = [region(50, [web(20)]), region(50, [web(20)])];
  expect(placements(left.decide())).toEqual(placements(right.decide()));
});

test("a system job runs once on every node that can run it", () => {
  const book = region(3, [web(1, { type: "system" })]);
  expect(nodesOf(book.run({ type: "system" })).size).toBe(3);
  expect(book.decide({ type: "system" }).placed).toEqual([]);
});
