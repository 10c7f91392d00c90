import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import { PlanResult } from "#core/fsm";
import {
  BlockedEvaluations,
  Broker,
  checkPlan,
  findGarbage,
  type Garbage,
  Heartbeats,
  planEntries,
  type RoomGain,
} from "#core/pipeline";
import {
  type Evaluation,
  NetworkResource,
  Port,
  ParameterizedJobConfig,
  PeriodicConfig,
  UpdateStrategy,
} from "#core/model";
import { ENTRY_BYTES_MAX } from "#core/raft";
import { empty } from "#core/schema";
import { Store, UsageChanges } from "#core/store";
import { encodeBinary } from "#core/wire";
import { regionBook, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

function broker(): Broker {
  const tokens = Array.from("abcdefghijklmnop");
  return new Broker(() => tokens.shift() as string);
}

const evaluation = (id: string, known = {}) => sampleEvaluation({ id, jobId: id, ...known });
const TYPES = ["service", "batch"];

describe("the broker", () => {
  test("hands out evaluations by priority, then by age", () => {
    const queue = broker();
    queue.enqueue(evaluation("low", { priority: 10, createIndex: 1 }), 0);
    queue.enqueue(evaluation("young", { createIndex: 3 }), 0);
    queue.enqueue(evaluation("old", { createIndex: 2, type: "batch" }), 0);
    const ids = [1, 2, 3, 4].map(() => queue.dequeue(TYPES, 0)?.evaluation.id);
    expect(ids).toEqual(["old", "young", "low", undefined]);
  });

  test("gives a namespace some turns once its evaluations have waited behind the higher priorities of another", () => {
    const queue = broker();
    for (let at = 0; at < 12; at++) queue.enqueue(evaluation(`busy-${at}`, { namespace: "busy", priority: 100 }), 0);
    for (const id of ["a", "b"]) queue.enqueue(evaluation(id, { namespace: "shop" }), 0);
    const shopTurns = (count: number, nowMs: number) =>
      Array.from({ length: count }, () => queue.dequeue(TYPES, nowMs)).filter(
        (each) => each?.evaluation.namespace === "shop",
      );
    expect(shopTurns(4, 1000)).toHaveLength(0);
    expect(shopTurns(8, 2000)).toHaveLength(2);
    expect([queue.readyCount, shopTurns(3, 2000).length, queue.readyCount]).toEqual([2, 0, 0]);
  });

  test("hands out one evaluation of a job at a time, and cancels all waiting ones but the newest", () => {
    const queue = broker();
    queue.enqueue(evaluation("first", { jobId: "web" }), 0);
    const first = queue.dequeue(TYPES, 0);
    queue.enqueue(evaluation("second", { jobId: "web", modifyIndex: 5 }), 0);
    queue.enqueue(evaluation("third", { jobId: "web", modifyIndex: 6 }), 0);
    expect(queue.dequeue(TYPES, 0)).toBeUndefined();
    expect(queue.ack("first", first?.token ?? "")).toBe(true);
    expect(queue.dequeue(TYPES, 0)?.evaluation.id).toBe("third");
    expect(queue.takeCancelled().map((each) => each.id)).toEqual(["second"]);
  });

  test("cancels the excess evaluations of a job even while no worker takes any", () => {
    const queue = broker();
    for (let at = 0; at < 100; at++) queue.enqueue(evaluation(String(at), { jobId: "web", modifyIndex: at }), 0);
    expect([queue.size, queue.takeCancelled().length]).toEqual([11, 89]);
    queue.ack("0", queue.dequeue(TYPES, 0)?.token ?? "");
    expect(queue.dequeue(TYPES, 0)?.evaluation.id).toBe("99");
  });

  test("takes an evaluation back when a worker holds it too long, and then refuses the worker's token", () => {
    const queue = broker();
    queue.enqueue(evaluation("a"), 0);
    const lost = queue.dequeue(TYPES, 0);
    queue.tick(60_000);
    expect(queue.ack("a", lost?.token ?? "")).toBe(false);
    expect(queue.dequeue(TYPES, 60_500)).toBeUndefined();
    queue.tick(61_000);
    expect(queue.dequeue(TYPES, 61_000)?.evaluation.id).toBe("a");
  });

  test("hands out an evaluation three times and then reports it as exhausted", () => {
    const queue = broker();
    queue.enqueue(evaluation("a"), 0);
    for (const now of [0, 1000, 21_000]) {
      expect(queue.tick(now).exhausted).toEqual([]);
      const held = queue.dequeue(TYPES, now);
      expect(queue.nack("a", held?.token ?? "", now)).toBe(true);
    }
    queue.enqueue(evaluation("newer", { jobId: "a" }), 21_000);
    expect(queue.nextDueMs()).toBe(21_000);
    expect(queue.tick(21_000).exhausted.map(({ id }) => id)).toEqual(["a"]);
    expect(queue.dequeue(TYPES, 21_000)?.evaluation.id).toBe("newer");
    expect(queue.size).toBe(1);
  });

  test("holds back a delayed evaluation until its time has come", () => {
    const queue = broker();
    queue.enqueue(evaluation("later"), 0, 5000);
    expect([queue.dequeue(TYPES, 0), queue.nextDueMs()]).toEqual([undefined, 5000]);
    queue.tick(5000);
    expect(queue.dequeue(TYPES, 5000)?.evaluation.id).toBe("later");
  });
});

describe("blocked evaluations", () => {
  const classes = ["small", "big", "novel"];
  const { store } = regionBook(classes.map((computedClass, at) => sampleNode(at + 1, { computedClass })));
  const gain = (computedClass: string, index: number): RoomGain => {
    const node = store.nodes.slotOf(sampleNode(classes.indexOf(computedClass) + 1).id) as number;
    return { index, nodes: new Set([node]), jobs: new Set() };
  };
  const blocked = (id: string, known = {}) =>
    evaluation(id, { status: "blocked", classEligibility: { small: false, big: true }, snapshotIndex: 10, ...known });
  const idsOf = (evaluations: readonly Evaluation[]): string[] => evaluations.map(({ id }) => id);

  test("wake when a node of a suitable or unknown class gains room, but not for an unsuitable class", () => {
    const set = new BlockedEvaluations();
    set.block(blocked("a"), store);
    expect(set.unblock(gain("small", 11), store)).toEqual([]);
    expect(idsOf(set.unblock(gain("big", 12), store))).toEqual(["a"]);
    set.block(blocked("b", { snapshotIndex: 12 }), store);
    expect(idsOf(set.unblock(gain("novel", 13), store))).toEqual(["b"]);
  });

  test("are limited to one for each job", () => {
    const set = new BlockedEvaluations();
    set.block(blocked("a", { jobId: "web" }), store);
    const { duplicates } = set.block(blocked("b", { jobId: "web", snapshotIndex: 11 }), store);
    expect(idsOf(duplicates)).toEqual(["a"]);
    expect(set.size).toBe(1);
  });

  test("are woken by unblockConflicts only if they were blocked by conflicts with other plans", () => {
    const set = new BlockedEvaluations();
    set.block(blocked("a"), store);
    set.block(blocked("b", { triggeredBy: "max-plan-attempts" }), store);
    expect(idsOf(set.unblockConflicts())).toEqual(["b"]);
    expect(set.size).toBe(1);
  });

  test("are tried again at once if room became free while they were being processed", () => {
    const set = new BlockedEvaluations();
    set.unblock(gain("big", 20), store);
    expect(set.block(blocked("a", { snapshotIndex: 15 }), store).missedRoom).toBe(true);
    expect(set.block(blocked("b", { snapshotIndex: 25 }), store).missedRoom).toBe(false);
  });
});

test("a heartbeat deadline expires once, and a renewal replaces it", () => {
  const wheel = new Heartbeats();
  wheel.renew("a", 100);
  wheel.renew("b", 100);
  wheel.renew("a", 200);
  expect(wheel.expire(150)).toEqual(["b"]);
  expect(wheel.expire(250)).toEqual(["a"]);
  expect(wheel.expire(999)).toEqual([]);
});

test("a renewal can also bring a heartbeat deadline forward", () => {
  const wheel = new Heartbeats();
  wheel.renew("a", 300);
  wheel.renew("a", 100);
  expect(wheel.expire(150)).toEqual(["a"]);
  wheel.renew("a", 500);
  expect(wheel.expire(450)).toEqual([]);
  expect(wheel.expire(500)).toEqual(["a"]);
});

test("heartbeat deadlines can be postponed by the time for which the server could not receive heartbeats", () => {
  const wheel = new Heartbeats();
  wheel.renew("a", 100);
  wheel.postpone(50_000, 10_000);
  expect(wheel.expire(60_000)).toEqual([]);
  expect(wheel.expire(60_100)).toEqual(["a"]);
});

describe("the plan check", () => {
  const withCpu = (cpu: number, count = 1) =>
    sampleGroup({ count, tasks: [sampleTask({ resources: { ...sampleTask().resources!, cpu } })] });
  const job = (id: string, cpu: number, count = 1) => sampleJob({ id, taskGroups: [withCpu(cpu, count)] });

  test("refuses only the placements on a full node and accepts the rest", () => {
    const book = regionBook([sampleNode(1), sampleNode(2)], [job("a", 3000, 2), job("b", 3000)]);
    const both = book.decide({ jobId: "a" });
    book.run({ jobId: "b" });
    const taken = book.store.allocations.columns.node.get(book.slots("b")[0] as number);
    const verdict = checkPlan(book.store, both);
    expect([...verdict.refused]).toEqual([[taken, "cpu"]]);
    expect(verdict.taken.map(({ node }) => node)).toEqual([1 - taken]);
  });

  test("counts the room of allocations that the plan itself stops as free", () => {
    const book = regionBook([sampleNode(1)], [job("a", 3000)]);
    book.run({ jobId: "a" });
    book.register(job("a", 3500));
    const decision = book.decide({ jobId: "a" });
    expect(checkPlan(book.store, decision).refused.size).toBe(0);
    expect(checkPlan(book.store, { ...decision, stopped: [] }).refused.size).toBe(1);
  });

  test("counts the room that plans still being written will take", () => {
    const book = regionBook([sampleNode(1)], [job("a", 3000), job("b", 3000)]);
    const inFlight = new UsageChanges(book.store.nodes);
    for (const { node, usage } of checkPlan(book.store, book.decide({ jobId: "a" })).taken) inFlight.take(node, usage);
    expect([...checkPlan(book.store, book.decide({ jobId: "b" }), inFlight).refused.values()]).toEqual(["cpu"]);
  });

  test("refuses nodes that are missing, not ready or not eligible", () => {
    const book = regionBook(
      [1, 2, 3].map((number) => sampleNode(number)),
      [job("a", 3000, 3)],
    );
    const decision = book.decide({ jobId: "a" });
    const { store } = book;
    store.begin(99);
    store.putNode(sampleNode(1, { status: "down" }));
    store.putNode(sampleNode(2, { schedulingEligibility: "ineligible" }));
    store.deleteNode(sampleNode(3).id);
    expect([...checkPlan(store, decision).refused.values()].toSorted()).toEqual([
      "node does not exist",
      "node is not eligible",
      "node is not ready",
    ]);
  });

  test("takes time in proportion to the plan: replacing 2,000 allocations takes less than half a second", () => {
    const nodes = Array.from({ length: 500 }, (_, at) => sampleNode(at + 1));
    const book = regionBook(nodes, [job("a", 500, 2000)]);
    book.run({ jobId: "a" });
    book.register(job("a", 501, 2000));
    const decision = book.decide({ jobId: "a" });
    const startMs = performance.now();
    expect(checkPlan(book.store, decision).refused.size).toBe(0);
    expect(performance.now() - startMs).toBeLessThan(500);
  });
});

test("a large plan is split into several small log entries", () => {
  const tasks = [sampleTask({ resources: { ...sampleTask().resources!, cpu: 1, memoryMb: 1 } })];
  const group = sampleGroup({ count: 3500, tasks, ephemeralDisk: { sizeMb: 0, sticky: false, migrate: false } });
  const book = regionBook([sampleNode(1), sampleNode(2)], [sampleJob({ taskGroups: [group] })]);
  const decision = book.decide();
  const parts = { evaluation: sampleEvaluation(), decision, accepted: decision.placed };
  const entries = [...planEntries(book.store, parts, new Prng(1))];
  expect(entries.map(({ placed }) => placed?.[0]?.count)).toEqual(Array.from({ length: 14 }, () => 250));
  for (const entry of entries) expect(encodeBinary(PlanResult, entry).length).toBeLessThan(64 * 1024);
  book.run();
  expect(book.slots()).toHaveLength(3500);
});

test("placements with many ports are split so that every entry fits into the log", () => {
  const tasks = [sampleTask({ resources: { ...sampleTask().resources!, cpu: 1, memoryMb: 1 } })];
  const dynamicPorts = Array.from({ length: 80 }, (_, at) => empty(Port, { label: `replication_of_shard_${at}` }));
  const networks = [empty(NetworkResource, { dynamicPorts })];
  const ephemeralDisk = { sizeMb: 0, sticky: false, migrate: false };
  const job = sampleJob({ taskGroups: [sampleGroup({ count: 260, tasks, networks, ephemeralDisk })] });
  const book = regionBook([sampleNode(1), sampleNode(2)], [job]);
  const decision = book.decide();
  const parts = { evaluation: sampleEvaluation(), decision, accepted: decision.placed };
  for (const entry of planEntries(book.store, parts, new Prng(1)))
    expect(encodeBinary(PlanResult, entry).length).toBeLessThan(ENTRY_BYTES_MAX);
  book.run();
  expect(book.slots()).toHaveLength(260);
});

describe("garbage", () => {
  const rules = {
    evaluationAgeMs: 500,
    batchEvaluationAgeMs: 500,
    jobAgeMs: 500,
    nodeAgeMs: 500,
    deploymentAgeMs: 500,
  };

  function garbageAt(store: Store, nowMs: number, ages = rules): Garbage {
    const search = findGarbage(store, ages, nowMs);
    for (let step = search.next(); ; step = search.next()) if (step.done) return step.value;
  }

  test("consists of rows that are finished and old enough", () => {
    const store = new Store();
    store.begin(1);
    store.putJob(sampleJob({ status: "dead", stop: true, submitTimeMs: 1000 }));
    store.putEvaluation(sampleEvaluation({ status: "complete", modifyTimeMs: 1000 }));
    store.putNode(sampleNode(1, { status: "down", statusUpdatedAt: 1 }));
    expect(garbageAt(store, 1200)).toMatchObject({ jobs: [], evaluationIds: [], nodeIds: [] });
    expect(garbageAt(store, 2000)).toMatchObject({
      jobs: [{ id: "web" }],
      evaluationIds: [sampleEvaluation().id],
      nodeIds: [sampleNode(1).id],
    });
  });

  test("includes dispatched and periodic child jobs that have ended, but not their parents", () => {
    const store = new Store();
    store.begin(1);
    const over = { status: "dead", submitTimeMs: 1000, type: "batch" } as const;
    const parameterizedJob = empty(ParameterizedJobConfig);
    store.putJob(sampleJob({ ...over, id: "mail", parameterizedJob }));
    store.putJob(sampleJob({ ...over, id: "mail/dispatch-1", parentId: "mail", parameterizedJob, dispatched: true }));
    store.putJob(sampleJob({ ...over, id: "clock", periodic: empty(PeriodicConfig) }));
    store.putJob(sampleJob({ ...over, id: "clock/periodic-1", parentId: "clock" }));
    expect(garbageAt(store, 2000).jobs.map(({ id }) => id)).toEqual(["clock/periodic-1", "mail/dispatch-1"]);
  });

  test("includes ended deployments as soon as no allocation refers to them", () => {
    const update = empty(UpdateStrategy, { maxParallel: 1 });
    const book = regionBook([sampleNode(1)], [sampleJob({ taskGroups: [sampleGroup({ update })] })]);
    book.run();
    const payload = {
      namespace: "default",
      jobId: "web",
      purge: false,
      evaluation: null,
      noShutdownDelay: false,
      trackedVersions: 6,
    };
    book.apply({ name: "jobDeregister", payload });
    expect(garbageAt(book.store, Date.now()).deploymentIds).toEqual([]);
    book.run();
    const allocationIds = book.slots().map((slot) => book.store.allocations.idAt(slot));
    const nothing = { evaluationIds: [], jobs: [], nodeIds: [], deploymentIds: [] };
    book.apply({ name: "reap", payload: { ...nothing, allocationIds } });
    const { deploymentIds } = garbageAt(book.store, Date.now());
    expect(deploymentIds).toEqual([book.store.latestDeployment("default", "web")?.id]);
    book.apply({ name: "reap", payload: { ...nothing, allocationIds: [], deploymentIds } });
    expect(book.store.deployments.size).toBe(0);
  });

  test("is found in short steps, even if few evaluations have many allocations", () => {
    const tasks = [sampleTask({ resources: { ...sampleTask().resources!, cpu: 1, memoryMb: 1 } })];
    const group = sampleGroup({ count: 600, tasks, ephemeralDisk: { sizeMb: 0, sticky: false, migrate: false } });
    const jobs = [1, 2, 3, 4, 5].map((number) => sampleJob({ id: `job-${number}`, taskGroups: [group] }));
    const book = regionBook([sampleNode(1)], jobs);
    for (const [at, { id: jobId }] of jobs.entries()) {
      const evaluation = sampleEvaluation({
        id: `eeeeeeee-0000-4000-8000-00000000000${at}`,
        jobId,
        status: "complete",
      });
      book.run({ id: evaluation.id, jobId });
      book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
    }
    const search = findGarbage(book.store, rules, Date.now());
    let steps = 1;
    while (!search.next().done) steps++;
    expect(steps).toBeGreaterThanOrEqual(5);
  });

  test.each(["service", "batch", "system"])(
    "includes the excess evaluations of a %s job whose node comes and goes",
    (type) => {
      const book = regionBook([sampleNode(1)], [sampleJob({ type })]);
      const ids = Array.from({ length: 31 }, (_, at) => sampleNode(100 - at).id);
      for (const [at, id] of ids.entries()) {
        book.addNodes(sampleNode(1, { status: at % 2 === 0 ? "ready" : "down" }));
        const evaluation = sampleEvaluation({ id, type, triggeredBy: "node-update", status: "complete" });
        book.run(evaluation);
        book.apply({ name: "evaluationUpdate", payload: { evaluations: [evaluation] } });
      }
      const patient = { ...rules, evaluationAgeMs: 3_600_000, batchEvaluationAgeMs: 3_600_000 };
      expect(garbageAt(book.store, 30_000, patient).evaluationIds).toEqual([]);
      book.apply({ name: "reap", payload: garbageAt(book.store, 300_000, patient) });
      expect(ids.filter((id) => book.store.evaluations.get(id))).toEqual(ids.slice(-11));
      expect(book.slots()).toHaveLength(6);
      expect(book.decide().placed).toEqual([]);
    },
  );

  test("leaves no evaluation ids behind in the allocation table once it is removed", () => {
    const book = regionBook([sampleNode(1)], [sampleJob()]);
    const { evaluations } = book.store.allocations;
    book.run();
    book.register(sampleJob({ priority: 70 }));
    expect(book.run({ id: sampleNode(99).id }).moved).toHaveLength(1);
    expect(evaluations.size).toBe(1);
    book.report("complete", book.slots());
    const allocationIds = book.slots().map((slot) => book.store.allocations.idAt(slot));
    book.apply({ name: "reap", payload: { ...garbageAt(book.store, Date.now()), allocationIds } });
    expect([book.slots(), evaluations.size]).toEqual([[], 0]);
  });

  test("is kept if its job is registered again between the search and the removal", () => {
    const book = regionBook([sampleNode(1)], [sampleJob({ type: "batch" })]);
    book.run({ type: "batch" });
    book.report("complete", book.slots());
    book.apply({ name: "evaluationUpdate", payload: { evaluations: [sampleEvaluation({ status: "complete" })] } });
    const garbage = garbageAt(book.store, Date.now());
    expect(garbage).toMatchObject({ jobs: [{ id: "web" }], allocationIds: [expect.any(String)] });
    book.register(sampleJob({ type: "batch", priority: 70 }));
    book.apply({ name: "reap", payload: garbage });
    expect(book.store.job("default", "web")?.priority).toBe(70);
  });
});
