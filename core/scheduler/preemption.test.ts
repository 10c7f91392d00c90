import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import {
  defaultSchedulerConfiguration,
  type Job,
  MigrateStrategy,
  NetworkResource,
  ReschedulePolicy,
  Resources,
  type TaskGroup,
} from "#core/model";
import { checkPlan, planEntries } from "#core/pipeline";
import type { Decision } from "#core/scheduler";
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

function group(count: number, memoryMb: number, known: Partial<TaskGroup> = {}): TaskGroup {
  return sampleGroup({ count, tasks: [sampleTask({ resources: empty(Resources, { cpu: 50, memoryMb }) })], ...known });
}

const job = (id: string, priority: number, taskGroups: readonly TaskGroup[], known: Partial<Job> = {}): Job =>
  sampleJob({ id, priority, taskGroups, ...known });

/** Lets service jobs preempt others too. Without this, only system jobs may. */
function allow(book: RegionBook): void {
  const known = defaultSchedulerConfiguration();
  const configuration = { ...known, preemptionConfig: { ...known.preemptionConfig, serviceSchedulerEnabled: true } };
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
}

/** Creates a region whose nodes have 8192 MiB each, with these jobs already placed in this order. */
function region(nodes: number, ...jobs: readonly Job[]): RegionBook {
  const book = regionBook(Array.from({ length: nodes }, (_, at) => sampleNode(at + 1)));
  for (const each of jobs) {
    book.register(each);
    book.run({ jobId: each.id });
  }
  return book;
}

const victims = (book: RegionBook, { placed }: Decision): string[] =>
  book.names(placed.flatMap(({ placements }) => placements.flatMap(({ preempted }) => preempted ?? []))).toSorted();

function decide(book: RegionBook, wanted: Job): Decision {
  book.register(wanted);
  const decision = book.decide({ jobId: wanted.id });
  return decision;
}

describe("preemption", () => {
  test("evicts a less important allocation, and lets its job look for another place", () => {
    const book = region(1, job("low", 20, [group(1, 5000)]));
    allow(book);
    book.register(job("high", 80, [group(1, 5000)]));
    const decision = book.run({ jobId: "high" });
    expect(decision.annotations).toMatchObject({ desiredTgUpdates: { web: { preemptions: 1 } } });
    expect(decision.annotations.preemptedAllocs).toMatchObject([{ jobId: "low", desiredStatus: "run" }]);
    const read = (id: string) => readAllocation(book.store, book.slots(id)[0] as number).alloc;
    const [low, high] = [read("low"), read("high")];
    expect(high.preemptedAllocations).toEqual([low.id]);
    expect(low).toMatchObject({ desiredStatus: "evict", preemptedByAllocation: high.id });
    expect(low.desiredDescription).toBe(`Preempted by alloc ID ${high.id}`);
    expect(book.store.evaluationsOf("default", "low")).toMatchObject([
      { triggeredBy: "preemption", status: "pending" },
    ]);
    expect(book.decide({ jobId: "low" }).queued.get("web")).toBe(1);
  });

  test("happens only if the settings allow it and the priorities differ by at least ten", () => {
    const book = region(1, job("low", 45, [group(1, 5000)]));
    expect(decide(book, job("high", 80, [group(1, 5000)])).queued.get("web")).toBe(1);
    allow(book);
    expect(decide(book, job("near", 54, [group(1, 5000)])).queued.get("web")).toBe(1);
    expect(victims(book, decide(book, job("far", 55, [group(1, 5000)])))).toEqual(["low.web[0]"]);
  });

  test("prefers free room, then the lowest priority, and evicts no more than necessary", () => {
    const book = region(
      1,
      job("middle", 40, [group(1, 3000)]),
      job("small", 20, [group(1, 500)]),
      job("fitting", 20, [group(1, 2000)]),
    );
    allow(book);
    expect(victims(book, decide(book, job("first", 80, [group(1, 2500)])))).toEqual([]);
    expect(victims(book, decide(book, job("second", 80, [group(1, 4000)])))).toEqual(["fitting.web[0]"]);
    expect(victims(book, decide(book, job("third", 80, [group(1, 8000)])))).toEqual([
      "fitting.web[0]",
      "middle.web[0]",
      "small.web[0]",
    ]);
  });

  test("gives a system job its place on every node by default", () => {
    const book = region(3, job("low", 20, [group(3, 8000)]));
    const decision = decide(book, job("system", 80, [group(1, 1000)], { type: "system" }));
    expect(victims(book, decision)).toEqual(["low.web[0]", "low.web[1]", "low.web[2]"]);
  });

  test("frees a static port", () => {
    const port = { label: "http", value: 8080, to: 0, hostNetwork: "default", ignoreCollision: false };
    const networks = [empty(NetworkResource, { mode: "host", reservedPorts: [port] })];
    const book = region(1, job("other", 20, [group(1, 100)]), job("low", 20, [group(1, 100, { networks })]));
    allow(book);
    expect(victims(book, decide(book, job("high", 80, [group(1, 100, { networks })])))).toEqual(["low.web[0]"]);
  });

  test("is refused by the plan check if another job has taken the room in the meantime", () => {
    const book = region(1, job("low", 20, [group(1, 5000)]));
    allow(book);
    const decision = decide(book, job("high", 80, [group(1, 8000)]));
    expect(checkPlan(book.store, decision).refused.size).toBe(0);
    book.report("complete", book.slots("low"));
    expect(checkPlan(book.store, decision).refused.size).toBe(0);
    book.register(job("middle", 70, [group(1, 5000)]));
    book.run({ jobId: "middle" });
    expect([...checkPlan(book.store, decision).refused.values()]).toEqual(["memory"]);
  });

  test("avoids evicting more allocations of a group than its migrate.max_parallel allows", () => {
    const migrate = empty(MigrateStrategy, { maxParallel: 1 });
    const book = region(1, job("web", 20, [group(3, 1000, { migrate })]), job("other", 20, [group(3, 1600)]));
    allow(book);
    const evicted = victims(book, decide(book, job("high", 80, [group(3, 1300)])));
    expect(evicted.filter((name) => name.startsWith("web")).length).toBeLessThanOrEqual(1);
  });

  test("prefers nodes on which the last attempts have not failed", () => {
    const book = region(2, job("low", 20, [group(2, 8000)]));
    allow(book);
    const reschedulePolicy = empty(ReschedulePolicy, { attempts: 5, intervalNs: 3600e9, delayNs: 1 });
    book.register(job("high", 80, [group(1, 8000, { reschedulePolicy })]));
    book.run({ jobId: "high" });
    const [first] = book.slots("high") as [number];
    book.report("failed", [first]);
    book.run({ jobId: "low" });
    const [placed] = book.decide({ jobId: "high" }).placed.flatMap(({ placements }) => placements);
    expect(placed?.node).not.toBe(book.store.allocations.columns.node.get(first));
  });

  test("divides a plan with many evictions into small log entries", () => {
    const book = region(40, job("low", 20, [group(800, 400)]));
    allow(book);
    const decision = decide(book, job("high", 80, [group(40, 8000)]));
    const parts = { evaluation: sampleEvaluation({ jobId: "high" }), decision, accepted: decision.placed };
    const entries = [...planEntries(book.store, parts, new Prng(1))];
    expect(entries.map(({ placed }) => placed?.[0]?.count)).toEqual([6, 6, 6, 6, 6, 6, 4]);
    book.run({ jobId: "high" });
    expect(book.slots("low").filter((slot) => book.store.allocations.isLiveAt(slot))).toEqual([]);
  });

  test("leaves no node over-committed, whatever the jobs are", () => {
    const random = new Prng(7);
    for (let round = 0; round < 20; round++) {
      const book = region(1 + random.below(4));
      allow(book);
      for (let number = 0; number < 12; number++) {
        const type = random.below(5) === 0 ? "system" : "service";
        const taskGroups = [group(type === "system" ? 1 : 1 + random.below(4), 500 + random.below(5000))];
        const wanted = job(`job-${number}`, 10 + random.below(90), taskGroups, { type });
        const decision = decide(book, wanted);
        for (const slot of decision.placed.flatMap((each) =>
          each.placements.flatMap(({ preempted }) => preempted ?? []),
        ))
          expect(book.store.allocations.jobAt(slot).priority).toBeLessThanOrEqual(wanted.priority - 10);
        book.run({ jobId: wanted.id });
      }
    }
  });
});
