import { describe, expect, test } from "vitest";
import { BlockedEvaluations, roomGainOf, roomGainOfAll } from "#core/pipeline";
import { AllocMetric, defaultSchedulerConfiguration, type Job, NetworkResource, Resources } from "#core/model";
import { empty } from "#core/schema";
import {
  type RegionBook,
  regionBook,
  sampleEvaluation,
  sampleGroup,
  sampleJob,
  sampleNode,
  sampleTask,
} from "#test/models";

function job(id: string, memoryMb: number, known: Partial<Job> = {}): Job {
  const tasks = [sampleTask({ resources: empty(Resources, { cpu: 10, memoryMb }) })];
  return sampleJob({ id, taskGroups: [sampleGroup({ count: 1, tasks })], ...known });
}

/** Creates a region whose nodes have 8192 MiB each, with these jobs already placed. */
function region(nodes: number, ...jobs: readonly Job[]): RegionBook {
  const book = regionBook(Array.from({ length: nodes }, (_, at) => sampleNode(at + 1)));
  for (const each of jobs) {
    book.register(each);
    book.run({ jobId: each.id });
  }
  return book;
}

/** Ends one allocation of the job `ended`, and returns whether the waiting job is scheduled again. */
function wakes(book: RegionBook, waiting: Job, ended: string, metric: Partial<AllocMetric> = {}): boolean {
  book.register(waiting);
  const blocked = new BlockedEvaluations();
  const failedTgAllocs = { web: empty(AllocMetric, { nodesEvaluated: 1, nodesExhausted: 1, ...metric }) };
  const evaluation = sampleEvaluation({ jobId: waiting.id, status: "blocked", failedTgAllocs, snapshotIndex: 1000 });
  blocked.block(evaluation, book.store);
  const [slot] = book.slots(ended) as [number];
  book.report("complete", [slot]);
  const changes = { index: 2000, rows: [], allocations: [{ slot, event: "client" as const }] };
  const gain = roomGainOf(book.store, changes);
  return gain !== undefined && blocked.unblock(gain, book.store).length === 1;
}

describe("the end of an allocation", () => {
  test("wakes a job that has enough room now, and no other", () => {
    const running = [job("first", 3000), job("second", 3000)];
    expect(wakes(region(1, ...running), job("fits", 5000), "first")).toBe(true);
    expect(wakes(region(1, ...running), job("large", 6000), "first")).toBe(false);
  });

  test("wakes a job that could get the missing room by preempting less important ones", () => {
    const running = [job("first", 3000), job("second", 3000, { priority: 20 })];
    expect(wakes(region(1, ...running), job("equal", 8000, { priority: 20, type: "system" }), "first")).toBe(false);
    expect(wakes(region(1, ...running), job("forbidden", 8000, { priority: 80 }), "first")).toBe(false);
    expect(wakes(region(1, ...running), job("allowed", 8000, { priority: 80, type: "system" }), "first")).toBe(true);
  });

  test.each(["service", "system"] as const)("wakes a %s job that would fit in place of its earlier version", (type) => {
    const running = [job("web", 4000, { type }), job("first", 4000)];
    expect(wakes(region(1, ...running), job("web", 6000, { type }), "first")).toBe(true);
    expect(wakes(region(1, ...running), job("web", 9000, { type }), "first")).toBe(false);
  });

  test("does not wake a system job that runs on the node already", () => {
    const system = job("system", 100, { type: "system" });
    expect(wakes(region(1, system, job("first", 3000)), system, "first")).toBe(false);
  });

  test("does not wake a job whose static port is held by a job of higher priority", () => {
    const port = { label: "http", value: 8080, to: 0, hostNetwork: "default", ignoreCollision: false };
    const networks = [empty(NetworkResource, { mode: "host", reservedPorts: [port] })];
    const withPort = (id: string, priority: number): Job => {
      const known = job(id, 100, { priority, type: "system" });
      return { ...known, taskGroups: (known.taskGroups ?? []).map((group) => ({ ...group, networks })) };
    };
    const other = job("other", 1000);
    expect(wakes(region(1, withPort("holder", 90), other), withPort("waiting", 80), "other")).toBe(false);
    expect(wakes(region(1, withPort("holder", 20), other), withPort("waiting", 80), "other")).toBe(true);
  });

  test("always wakes its own job if constraints between the job's allocations may have blocked it", () => {
    const running = job("web", 8000);
    const book = region(1, running, job("full", 100));
    book.register(job("full", 8000));
    expect(wakes(book, job("web", 9000), "web", { nodesFiltered: 1 })).toBe(true);
  });
});

test("a change of the settings wakes the jobs that may now preempt others", () => {
  const book = region(1, job("low", 5000, { priority: 20 }));
  const high = job("high", 5000, { priority: 80 });
  book.register(high);
  const blocked = new BlockedEvaluations();
  const failedTgAllocs = { web: empty(AllocMetric, { nodesExhausted: 1 }) };
  blocked.block(
    sampleEvaluation({ jobId: "high", status: "blocked", failedTgAllocs, snapshotIndex: 1000 }),
    book.store,
  );
  const row = { table: "scheduler_config", id: "", namespace: "", kind: "upsert" } as const;
  const wake = (index: number): number => {
    const gain = roomGainOf(book.store, { index, rows: [row], allocations: [] });
    return gain ? blocked.unblock(gain, book.store).length : 0;
  };
  expect(wake(2000)).toBe(0);
  const known = defaultSchedulerConfiguration();
  const configuration = { ...known, preemptionConfig: { ...known.preemptionConfig, serviceSchedulerEnabled: true } };
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
  expect(wake(2001)).toBe(1);
});

test("room on many nodes wakes only those updated jobs that fit, however many wait", () => {
  const ids = Array.from({ length: 40 }, (_, at) => `job-${at}`);
  const book = region(40, ...ids.map((id) => job(id, 5000)));
  const blocked = new BlockedEvaluations();
  const failedTgAllocs = { web: empty(AllocMetric, { nodesExhausted: 40 }) };
  for (const jobId of ids) {
    book.register(job(jobId, jobId === "job-39" ? 6000 : 9000));
    blocked.block(sampleEvaluation({ jobId, status: "blocked", failedTgAllocs, snapshotIndex: 1000 }), book.store);
  }
  expect(blocked.unblock(roomGainOfAll(book.store), book.store).map(({ jobId }) => jobId)).toEqual(["job-39"]);
});
