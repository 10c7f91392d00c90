import { expect, test } from "vitest";
import { orThrow, Prng } from "#core/base";
import { persist, restore, stateHash } from "#core/fsm";
import { type Job, NodePoolLimit, NodeResources } from "#core/model";
import { schedule } from "#core/scheduler";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import {
  attachQuota,
  putQuota,
  type RegionBook,
  regionBook,
  sampleEvaluation,
  sampleNode,
  sizedJob,
} from "#test/models";
import { checkPlan } from "./plan-check.ts";
import { planEntries } from "./plan-entries.ts";

const QUOTAS = ["one", "two"];
const NAMESPACES = ["default", "red", "blue"];

function liveSlots({ allocations }: Store): number[] {
  return Array.from({ length: allocations.slotEnd }, (_, slot) => slot).filter(
    (slot) => allocations.isUsedAt(slot) && allocations.isLiveAt(slot),
  );
}

/** Adds up the CPU, the memory, and the memory in the pool "fast", without the help of the running sums. */
function recount(store: Store, quota: string): number[] {
  let [cpu, memory, fast] = [0, 0, 0];
  for (const slot of liveSlots(store)) {
    const [job, usage] = [store.allocations.jobAt(slot), store.allocations.usageAt(slot)];
    if (store.namespaces.get(job.namespace)?.quota !== quota) continue;
    cpu += usage.cpuMhz;
    memory += usage.memoryMib;
    if (job.nodePool !== "default") fast += usage.memoryMib;
  }
  return [cpu, memory, fast];
}

function amounts(store: Store, quota: string, kind: "used" | "limits"): number[] {
  const account = store.quotas.named(quota);
  const limit = kind === "used" ? Object.values(account?.usage().used ?? {})[0] : account?.spec.limits?.[0];
  const { cpu = 0, memoryMb = 0, nodePools } = limit?.regionLimit ?? {};
  return [cpu, memoryMb, nodePools?.[0]?.memoryMb ?? 0];
}

/** Registers and schedules a job, and applies its plan. Returns whether the quota prevented any placement. */
function run(book: RegionBook, job: Job, random: Prng): boolean {
  const { store } = book;
  book.register(job);
  const evaluation = sampleEvaluation({ namespace: job.namespace, jobId: job.id });
  const decision = schedule(evaluation, { store, random, nowMs: book.nowMs() });
  const { accepted, exceededQuota } = checkPlan(store, decision);
  expect(exceededQuota).toBeUndefined();
  for (const payload of planEntries(store, { evaluation, decision, accepted }, random))
    book.apply({ name: "planResult", payload });
  return decision.quotaShortage !== undefined;
}

function oneOf<T>(random: Prng, items: readonly T[]): T {
  return items[random.below(items.length)] as T;
}

function randomJob(random: Prng): Job {
  const type = oneOf(random, ["service", "batch", "system"] as const);
  const taskGroups = ["a", "b"].slice(random.below(2)).flatMap((name) => {
    const resources = { cpu: oneOf(random, [100, 100, 1500]), memoryMb: oneOf(random, [100, 300]) };
    return sizedJob(type === "system" ? 1 : random.below(6), resources, {}, { name }).taskGroups ?? [];
  });
  const place = { namespace: oneOf(random, NAMESPACES), nodePool: oneOf(random, ["default", "fast", "all"]) };
  return sizedJob(
    0,
    {},
    { ...place, id: type, type, taskGroups, priority: type === "system" ? 90 : 50, stop: random.below(8) === 0 },
  );
}

function setRandomLimits(book: RegionBook, random: Prng, name: string): void {
  const nodePools = [empty(NodePoolLimit, { nodePool: "fast", memoryMb: 1 + random.below(3000) })];
  book.apply(putQuota({ cpu: 1 + random.below(12_000), memoryMb: 1 + random.below(5000), nodePools }, name));
}

test.each([1, 2])("usage equals a recount, and no plan raises it above a limit (seed %i)", (seed) => {
  const random = new Prng(seed);
  const book = regionBook(
    [1, 2, 3, 4].map((number) => sampleNode(number, { nodePool: number > 2 ? "fast" : "default" })),
  );
  const { store } = book;
  const recounted = (): number[] => QUOTAS.flatMap((name) => recount(store, name));
  for (const name of QUOTAS) setRandomLimits(book, random, name);
  for (const namespace of NAMESPACES) book.apply(attachQuota(namespace, "one"));
  let heldBack = 0;
  for (let step = 0; step < 120; step++) {
    if (step % 7 === 0) setRandomLimits(book, random, oneOf(random, QUOTAS));
    if (step % 5 === 0) book.apply(attachQuota(oneOf(random, NAMESPACES), oneOf(random, [...QUOTAS, ""])));
    book.report(
      oneOf(random, ["running", "complete", "failed"] as const),
      liveSlots(store).filter(() => random.below(12) === 0),
    );
    const [before, limits] = [recounted(), QUOTAS.flatMap((name) => amounts(store, name, "limits"))];
    if (run(book, randomJob(random), random)) heldBack++;
    expect(QUOTAS.flatMap((name) => amounts(store, name, "used"))).toEqual(recounted());
    expect(recounted().filter((used, at) => used > Math.max(before[at] ?? 0, limits[at] ?? 0))).toEqual([]);
  }
  expect(heldBack).toBeGreaterThan(5);
  for (const namespace of NAMESPACES) book.apply(attachQuota(namespace, "one"));
  using snapshot = persist(store);
  const restored = orThrow(restore(snapshot));
  expect(stateHash(restored)).toBe(stateHash(store));
  expect(amounts(restored, "one", "used")).toEqual(recount(store, "one"));
});

test("a quota admits exactly 100,000 allocations, and changing it does not read them", { timeout: 120_000 }, () => {
  const cpu = { cpuShares: 1e6, totalCpuCores: 4, reservableCpuCores: null };
  const book = regionBook([sampleNode(1, { nodeResources: empty(NodeResources, { cpu, memory: { memoryMb: 1e6 } }) })]);
  const random = new Prng(1);
  book.apply(putQuota({ cpu: 100_000 }));
  book.apply(attachQuota());
  for (let number = 0; number < 100; number++)
    run(book, sizedJob(1001, { cpu: 1, memoryMb: 2 }, { id: `job-${number}`, type: "batch" }), random);
  expect(book.store.allocations.size).toBe(100_000);
  book.store.allocations.versionAt = () => expect.unreachable();
  book.apply(putQuota({ memoryMb: 1 }));
  expect(amounts(book.store, "team", "used")).toEqual([100_000, 200_000, 0]);
});
