import { describe, expect, test } from "vitest";
import { orThrow, Prng } from "#core/base";
import { persist, restore } from "#core/fsm";
import {
  type Constraint,
  defaultSchedulerConfiguration,
  type Job,
  type Node,
  type RequestedDevice,
  Resources,
} from "#core/model";
import { BlockedEvaluations, checkPlan, planEntries, roomGainOf } from "#core/pipeline";
import { blockedEvaluation, type Decision, schedule } from "#core/scheduler";
import { empty } from "#core/schema";
import { readAllocation, UsageChanges } from "#core/store";
import {
  attachQuota,
  deviceRequest,
  nodeWithDevices,
  putQuota,
  type RegionBook,
  regionBook,
  sampleEvaluation,
  sampleGpus,
  sampleNode,
  sampleTask,
  sizedJob,
} from "#test/models";
import { TextSearch } from "./constraint.ts";
import { DeviceNeeds } from "./devices.ts";

const gpu = deviceRequest("gpu");
const where = (name: string, operand: string, rTarget: string): Constraint => ({
  lTarget: `\${device.${name}}`,
  operand,
  rTarget,
});
const gpuWhere = (...constraints: Constraint[]): RequestedDevice => deviceRequest("gpu", 1, { constraints });
const job = (id: string, count: number, devices: RequestedDevice[], known: Partial<Job> = {}): Job =>
  sizedJob(count, { cpu: 1, memoryMb: 10, devices }, { id, ...known });
const nodeWith = (ids: string, number = 1): Node => nodeWithDevices(number, sampleGpus("t4", ids));

function run(book: RegionBook, wanted: Job): Decision {
  book.register(wanted);
  return book.run({ jobId: wanted.id, type: wanted.type });
}

/** Returns the device ids of each live allocation of a job, as the API shows them. */
function held(book: RegionBook, id: string): string[] {
  const live = book.slots(id).filter((slot) => book.store.allocations.isLiveAt(slot));
  return live.map((slot) =>
    Object.values(readAllocation(book.store, slot).alloc.allocatedResources?.tasks ?? {})
      .flatMap(({ devices }) => (devices ?? []).flatMap(({ deviceIds }) => deviceIds ?? []))
      .join(" "),
  );
}

function allowPreemption(book: RegionBook): void {
  const known = defaultSchedulerConfiguration();
  const configuration = { ...known, preemptionConfig: { ...known.preemptionConfig, serviceSchedulerEnabled: true } };
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
}

describe("a device block", () => {
  test.each(["service", "batch"] as const)("of a %s job gets healthy instances that nobody else has", (type) => {
    const book = regionBook([nodeWith("a b! c d e a"), sampleNode(2)]);
    const { failures } = run(book, job("web", 3, [deviceRequest("acme/gpu", 2)], { type }));
    expect(held(book, "web")).toEqual(["a c", "d e"]);
    expect(failures.get("web")).toMatchObject({
      constraintFiltered: { "missing devices": 1 },
      dimensionExhausted: { "devices: acme/gpu": 1 },
    });
  });

  test.each([
    ["repeated", "a a"],
    ["very long", `a ${"b".repeat(256)}`],
  ])("is served although a similar node reports a %s id", (_, ids) => {
    const book = regionBook([nodeWith(ids), nodeWith("c d", 2)]);
    run(book, job("web", 1, [deviceRequest("gpu", 2)]));
    expect(held(book, "web")).toEqual(["c d"]);
  });

  test("of a system job skips the nodes that have too few instances", () => {
    const book = regionBook([nodeWith("a b"), nodeWith("c", 2), sampleNode(3)]);
    const { queued } = run(book, job("web", 1, [deviceRequest("acme/gpu/t4", 2)], { type: "system" }));
    expect([held(book, "web"), queued.get("web")]).toEqual([["a b"], 0]);
  });

  const attributes = {
    memory: { Int: 16_384, Unit: "MiB" },
    clock: { Float: 1.001, Unit: "GHz" },
    power: { Int: 250, Unit: "W" },
    rate: { Int: 900, Unit: "MB/s" },
    heat: { Int: 100, Unit: "C" },
    cores: { Int: 80 },
    driver: { String: "535.10.2" },
    ecc: { Bool: false },
    odd: [1],
  };
  test.each([
    ["attr.memory", "=", "16 GiB", true],
    ["attr.memory", ">", "17GB", true],
    ["attr.memory", ">", "16 GiB", false],
    ["attr.memory", ">", "1 MHz", false],
    ["attr.memory", ">", "1", false],
    ["attr.memory", "!=", "1 MHz", true],
    ["attr.clock", "=", "1001 MHz", true],
    ["attr.power", "<", "0.3 kW", true],
    ["attr.rate", ">=", "1 GB/s", false],
    ["attr.rate", ">=", "1 MB", false],
    ["attr.heat", ">", "90 C", true],
    ["attr.cores", ">", "9", true],
    ["attr.driver", "version", ">= 400", true],
    ["attr.ecc", "=", "false", true],
    ["attr.odd", "is_set", "", false],
    ["attr.constructor", "is_not_set", "", true],
    ["vendor", "=", "acme", true],
    ["type", "!=", "gpu", false],
    ["model", "regexp", "^t\\d", true],
    ["ids", "set_contains", "x, a", true],
    ["ids", "!=", "a", false],
  ])("with the constraint %s %s %s is placed: %s", (name, operand, value, isPlaced) => {
    const book = regionBook([nodeWithDevices(1, sampleGpus("t4", "a", attributes))]);
    run(book, job("web", 1, [gpuWhere(where(name, operand, value))]));
    expect(held(book, "web")).toEqual(isPlaced ? ["a"] : []);
  });

  test("finds a named instance among nodes of one class", () => {
    const book = regionBook([nodeWith("a b"), nodeWith("c d", 2), nodeWith("e f", 3)]);
    expect(new Set([...book.store.nodes.values()].map((node) => node.computedClass)).size).toBe(1);
    expect(run(book, job("web", 2, [gpuWhere(where("ids", "set_contains", "d"))])).escapesClass).toBe(true);
    expect(held(book, "web")).toEqual(["d"]);
  });

  test("prefers the nodes, models and instances that meet its affinities", () => {
    const book = regionBook([nodeWith("a"), nodeWithDevices(2, sampleGpus("t4", "b"), sampleGpus("h100", "c d"))]);
    const affinities = [
      { ...where("model", "=", "h100"), weight: 75 },
      { ...where("ids", "set_contains", "d"), weight: 25 },
    ];
    const { placed } = run(book, job("web", 1, [deviceRequest("gpu", 1, { affinities })]));
    expect(held(book, "web")).toEqual(["d"]);
    const scores = placed[0]?.placements[0]?.scores.map((each) => new Map(each.scores).get("devices"));
    expect(scores).toEqual([1, 0]);
  });

  test("keeps its instances in an update in place, even unhealthy ones, and is replaced when it changes", () => {
    const book = regionBook([nodeWith("a b")]);
    run(book, job("web", 1, [gpu]));
    book.addNodes(nodeWith("a! b!"));
    expect(run(book, job("web", 1, [gpu], { priority: 60 })).moved).toHaveLength(1);
    expect(run(book, job("web", 1, [deviceRequest("gpu", 2)])).kept).toHaveLength(1);
    expect(held(book, "web")).toEqual(["a"]);
    book.addNodes(nodeWith("a b"));
    expect(book.run().stopped).toHaveLength(1);
    expect(held(book, "web")).toEqual(["a b"]);
  });

  test("counts towards a quota for every task, whenever it runs", () => {
    const book = regionBook([nodeWith("a b c d")]);
    book.apply(putQuota({ devices: [deviceRequest("gpu", 3)] }));
    book.apply(attachQuota());
    const resources = empty(Resources, { cpu: 1, memoryMb: 10, devices: [gpu] });
    const lifecycle = { hook: "prestart", sidecar: false } as const;
    const tasks = [sampleTask({ resources }), sampleTask({ name: "prepare", resources, lifecycle })];
    run(book, sizedJob(2, {}, {}, { tasks }));
    expect(held(book, "web")).toEqual(["a b"]);
  });
});

test("blocks that compete for instances are served whenever that is possible", () => {
  const random = new Prng(7);
  const models = ["ab", "cde"];
  const node = nodeWithDevices(1, sampleGpus("t4", "a b"), sampleGpus("h100", "c d e"));
  /** Tries every way to give each block `count` of its `ids`, all of one model. */
  const isPossible = ([first, ...rest]: { ids: string[]; count: number }[], taken: string[]): boolean => {
    if (!first) return true;
    if (first.count === 0) return isPossible(rest, taken);
    return first.ids.some((id) => {
      const ids = first.ids.filter((other) => models.some((model) => model.includes(id) && model.includes(other)));
      return !taken.includes(id) && isPossible([{ ids, count: first.count - 1 }, ...rest], [...taken, id]);
    });
  };
  let served = 0;
  for (let round = 0; round < 2000; round++) {
    const blocks = Array.from({ length: 2 + random.below(3) }, () => ({
      ids: ["a", "b", "c", "d", "e"].filter(() => random.below(3) > 0),
      count: random.below(4) === 0 ? 2 : 1,
    }));
    const requests = blocks.map(({ ids, count }) => ({ ...gpuWhere(where("ids", "set_contains", ids.join())), count }));
    const needs = DeviceNeeds.of(job("web", 1, requests).taskGroups![0]!, new TextSearch(1));
    const given = needs?.assign(node, () => true)?.map(({ device }) => device.deviceIds ?? []);
    expect(given !== undefined, JSON.stringify(blocks)).toBe(isPossible(blocks, []));
    if (!given) continue;
    served++;
    expect(new Set(given.flat()).size).toBe(given.flat().length);
    const suitable = blocks.map(({ ids }, at) => given[at]?.filter((id) => ids.includes(id)).length);
    expect(suitable).toEqual(blocks.map(({ count }) => count));
  }
  expect(served).toBeGreaterThan(500);
});

describe("an instance is never given twice", () => {
  function latePlan(): { book: RegionBook; late: Decision } {
    const book = regionBook([nodeWith("a b")], [job("late", 1, [gpu])]);
    return { book, late: book.decide({ jobId: "late" }) };
  }

  test("if another plan is in flight", () => {
    const { book, late } = latePlan();
    const { store } = book;
    const inFlight = new UsageChanges(store.nodes);
    for (const { node, usage } of checkPlan(store, late).taken) inFlight.take(node, usage);
    expect([...checkPlan(store, late, inFlight).refused.values()]).toEqual(["device acme/gpu/t4[a] is taken"]);
    const next = schedule(sampleEvaluation({ jobId: "late" }), { store, random: new Prng(1), nowMs: 0, inFlight });
    expect(next.placed[0]?.placements[0]?.usage.devices).toEqual(["acme/gpu/t4[b]"]);
  });

  test("if another plan was written in the meantime, even after a restore or without the plan check", () => {
    const { book, late } = latePlan();
    run(book, job("first", 1, [gpu]));
    for (const store of [book.store, orThrow(restore(persist(book.store)))])
      expect([...checkPlan(store, late).refused.values()]).toEqual(["device acme/gpu/t4[a] is taken"]);
    const parts = { evaluation: sampleEvaluation({ jobId: "late" }), decision: late, accepted: late.placed };
    const outcomes = [...planEntries(book.store, parts, new Prng(9))].map(
      (payload) => orThrow(book.apply({ name: "planResult", payload }).outcome).refusedPlacements,
    );
    expect([outcomes, held(book, "late")]).toEqual([[1], []]);
  });

  test.each(["a! b", "b"])("or at all, if the node's instances have become %j", (ids) => {
    const { book, late } = latePlan();
    book.addNodes(nodeWith(ids));
    expect([...checkPlan(book.store, late).refused.values()]).toEqual(["device acme/gpu/t4[a] is not healthy"]);
  });
});

describe("preemption for devices", () => {
  test("evicts only holders, however many less important allocations the node has", () => {
    const book = regionBook([nodeWith("a b c")]);
    allowPreemption(book);
    run(book, job("crowd", 150, [], { priority: 10 }));
    run(book, job("low", 2, [gpu], { priority: 20 }));
    run(book, job("middle", 1, [gpu], { priority: 40 }));
    run(book, job("high", 1, [deviceRequest("gpu", 2)], { priority: 80 }));
    expect(["crowd", "low", "middle", "high"].map((id) => held(book, id).length)).toEqual([150, 0, 1, 1]);
    expect(run(book, job("near", 1, [gpu], { priority: 45 })).queued.get("web")).toBe(1);
  });

  test("chooses the node whose holder has the lowest priority", () => {
    const book = regionBook();
    allowPreemption(book);
    for (const [at, priority] of [40, 30, 10, 50].entries()) {
      book.addNodes(nodeWith(`of-${priority}`, at + 1));
      run(book, job(`job-${priority}`, 1, [gpu], { priority }));
    }
    run(book, job("high", 2, [gpu], { priority: 80 }));
    expect(held(book, "high")).toEqual(["of-10", "of-30"]);
  });
});

describe("a job that waits for a device", () => {
  /** Returns whether the job is woken by the allocation of a job that ends, or by a node that registers. */
  function isWokenBy(event: string | Node): boolean {
    const book = regionBook([nodeWith("a b!")]);
    run(book, job("holder", 1, [gpu]));
    run(book, job("plain", 1, []));
    const made = { id: "blocked", snapshotIndex: book.store.lastIndex, nowMs: 0 };
    const blocked = new BlockedEvaluations();
    blocked.block(blockedEvaluation(sampleEvaluation(), run(book, job("web", 1, [gpu])), made)!, book.store);
    const slots = typeof event === "string" ? book.slots(event) : [];
    book.report("complete", slots);
    const changes =
      typeof event === "string"
        ? { index: 100, rows: [], allocations: slots.map((slot) => ({ slot, event: "client" as const })) }
        : book.apply({ name: "nodeRegister", payload: { node: event, evaluations: [] } }).changes;
    return blocked.unblock(roomGainOf(book.store, changes)!, book.store).length === 1;
  }

  test("is woken when an instance is freed, becomes healthy or appears", () => {
    const events = ["holder", nodeWith("a b"), nodeWith("a b! c"), nodeWith("c", 2)];
    expect(events.map(isWokenBy)).toEqual([true, true, true, true]);
  });

  test("is not woken by other changes", () => {
    expect(["plain", nodeWith("a b! c!"), sampleNode(2)].map(isWokenBy)).toEqual([false, false, false]);
  });
});

test("a job of 1,000 gets its devices among 100,000 allocations, without reading them", { timeout: 120_000 }, () => {
  const book = regionBook(Array.from({ length: 1000 }, (_, at) => nodeWith(`${at}a ${at}b ${at}c ${at}d`, at + 1)));
  run(book, job("plain", 98_000, []));
  run(book, job("holders", 2000, [gpu]));
  const { store } = book;
  expect(store.allocations.size).toBe(100_000);
  book.register(job("web", 1000, [gpu]));
  let reads = 0;
  const usageAt = store.allocations.usageAt.bind(store.allocations);
  store.allocations.usageAt = (slot) => (reads++, usageAt(slot));
  const decision = schedule(sampleEvaluation(), { store, random: new Prng(1), nowMs: 0 });
  expect([checkPlan(store, decision).taken.length, reads]).toEqual([1000, 0]);
  book.run();
  expect(new Set([...held(book, "holders"), ...held(book, "web")]).size).toBe(3000);
});
