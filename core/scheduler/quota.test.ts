import { expect, test } from "vitest";
import { type Job, NodePoolLimit, type QuotaResources, RequestedDevice, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { attachQuota, putQuota, type RegionBook, regionBook, sampleNode, sampleTask, sizedJob } from "#test/models";
import { exceededQuota } from "./quota-charges.ts";
import type { Decision } from "./schedule.ts";

const changed = { meta: { release: "2" } };

function region(limits: Partial<QuotaResources>, ...jobs: readonly Job[]): RegionBook {
  const book = regionBook([1, 2, 3].map((number) => sampleNode(number)));
  book.apply(putQuota(limits));
  book.apply(attachQuota());
  for (const job of jobs) run(book, job);
  return book;
}

function run(book: RegionBook, job: Job): Decision {
  book.register(job);
  return book.run({ jobId: job.id });
}

/** Returns the job version of each live allocation. */
function versions(book: RegionBook, id = "web"): string {
  const { allocations } = book.store;
  return book
    .slots(id)
    .flatMap((slot) => (allocations.isLiveAt(slot) ? [allocations.jobAt(slot).version] : []))
    .join("");
}

const devices = (name: string, count: number) => ({ devices: [empty(RequestedDevice, { name, count })] });

test.each([
  [{ cpu: 250 }, {}, "cpu exhausted (300 needed > 250 limit)", 2],
  [{ memoryMb: 300 }, {}, "memory exhausted (400 needed > 300 limit)", 3],
  [{ memoryMaxMb: 300 }, {}, "memory_max exhausted (400 needed > 300 limit)", 3],
  [{ memoryMaxMb: 300 }, { memoryMaxMb: 200 }, "memory_max exhausted (400 needed > 300 limit)", 1],
  [{ memoryMaxMb: 300 }, { memoryMaxMb: -1 }, "memory_max exhausted (2147483648 needed > 300 limit)", 0],
  [{ cores: -1 }, { cpu: 0, cores: 1 }, "cores exhausted (1 needed > 0 limit)", 0],
  [devices("nvidia/gpu/a100", 1), devices("gpu", 2), "device nvidia/gpu/a100 exhausted (2 needed > 1 limit)", 0],
])("the limit %j holds back tasks with %j", (limits, resources, reason, placed) => {
  const book = region(limits);
  const decision = run(book, sizedJob(5, resources));
  expect(decision.failures.get("web")?.quotaExhausted).toEqual([reason]);
  expect(decision.queued.get("web")).toBe(5 - placed);
  expect(versions(book)).toHaveLength(placed);
});

test.each([
  ["service", 3],
  ["system", 1],
] as const)("a %s job can be updated at and above its limit, and keeps running if it cannot grow", (type, count) => {
  const book = region({ memoryMb: 300 }, sizedJob(count, {}, { type }));
  expect(run(book, sizedJob(count, {}, { type, ...changed })).failures.size).toBe(0);
  expect(versions(book)).toBe("111");
  book.apply(putQuota({ memoryMb: 100 }));
  run(book, sizedJob(count, {}, { type }));
  expect(versions(book)).toBe("222");
  book.apply(putQuota({ memoryMb: 350 }));
  expect(run(book, sizedJob(count, { memoryMb: 150 }, { type })).queued.get("web")).toBe(2);
  expect(versions(book)).toBe("223");
});

test("smaller allocations use the quota of those that they replace, which stay if the new ones find no node", () => {
  const book = region({ memoryMb: 200 }, sizedJob(2));
  run(book, sizedJob(4, { memoryMb: 50, cpu: 9000 }));
  expect(versions(book)).toBe("00");
  run(book, sizedJob(4, { memoryMb: 50 }));
  expect(versions(book)).toBe("2222");
});

test("a group that finds no node leaves the quota to the other groups", () => {
  const jobs = [sizedJob(2, { cpu: 9000 }, {}, { name: "huge" }), sizedJob(2)];
  const taskGroups = jobs.flatMap((job) => job.taskGroups ?? []);
  expect(versions(region({ memoryMb: 200 }, sizedJob(0, {}, { taskGroups })))).toBe("00");
});

test("a rolling update begins although the quota holds back a part of the job", () => {
  const book = region({ memoryMb: 300 }, sizedJob(5));
  run(book, sizedJob(5, {}, changed, { update: empty(UpdateStrategy, { maxParallel: 1 }) }));
  expect(versions(book)).toBe("001");
});

test("canaries count against the quota in addition to the old allocations", () => {
  const update = empty(UpdateStrategy, { maxParallel: 1, canary: 2 });
  const book = region({ memoryMb: 300 }, sizedJob(2));
  expect(run(book, sizedJob(2, {}, changed, { update })).queued.get("web")).toBe(1);
  expect(versions(book)).toBe("001");
});

test("a system job preempts only on as many nodes as its quota allows", () => {
  const book = region({ memoryMb: 400 }, sizedJob(3, { cpu: 4000 }, { id: "low", priority: 10 }));
  run(book, sizedJob(1, {}, { type: "system" }));
  expect([versions(book), versions(book, "low")]).toEqual(["0", "00"]);
});

test("a job in the pool `all` counts against each pool's limit, even after an in-place update", () => {
  const book = region({ nodePools: [empty(NodePoolLimit, { nodePool: "fast", cpu: 100 })] }, sizedJob(2));
  const { moved, failures } = run(book, sizedJob(2, {}, { nodePool: "all" }));
  expect([moved.length, versions(book)]).toEqual([1, "01"]);
  expect(failures.get("web")?.quotaExhausted).toEqual(["cpu in node pool fast exhausted (200 needed > 100 limit)"]);
});

test("a plan exceeds the quota if another job has used it in the meantime", () => {
  const book = region({ cpu: 200 });
  book.register(sizedJob(2));
  const decision = book.decide();
  expect(exceededQuota(book.store, decision, undefined)).toBeUndefined();
  run(book, sizedJob(1, {}, { id: "faster" }));
  expect(exceededQuota(book.store, decision, undefined)).toBe("team");
});

test.each([
  [1000, 2],
  ["2000", 1],
  ["${meta.much}", 0],
])("memory_hard_limit = %j counts as memory_max", (limit, placed) => {
  const book = region({ memoryMaxMb: 2000 });
  run(book, sizedJob(3, {}, {}, { tasks: [sampleTask({ config: { memory_hard_limit: limit } })] }));
  expect(versions(book)).toHaveLength(placed);
});
