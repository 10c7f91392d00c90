import { expect, test, vi } from "vitest";
import type { ScalingCheck } from "#core/autoscaler";
import { ok } from "#core/base";
import { ManualTime } from "#test/clients";
import { regionBook, sampleNode, sizedJob } from "#test/models";
import type { AutoscalerPorts } from "./ports.ts";
import { Observer, Sources } from "./sources.ts";

function checkOf(query: ScalingCheck["query"]): ScalingCheck {
  return { name: "load", group: "", failsOnError: false, query, strategy: { kind: "pass-through" } };
}

const memory = checkOf({ kind: "usage", operation: "sum", metric: "memory" });

/** Runs a group of two allocations. The node reports the amounts in `bytes` for them. */
function open(bytes: readonly number[] = [10, 10]) {
  const [job, time] = [sizedJob(2, { cpu: 100 }), new ManualTime()];
  const book = regionBook([sampleNode(1)], [job]);
  book.run();
  book.report("running", book.slots());
  const counters = { runs: "", atMs: 0, coreMhz: 1000, cpuSeconds: 0 };
  const asked: string[] = [];
  const ports: Partial<AutoscalerPorts> = {
    store: book.store,
    clock: time,
    timers: time,
    askPrometheus: async (source) => {
      asked.push(source);
      if (source === "slow") await new Promise<void>((resolve) => time.after(10_000, resolve));
      return ok([[1]]);
    },
    askNode: async (_, ids) => ok(ids.map((allocId, at) => ({ ...counters, allocId, memoryBytes: bytes[at] ?? 0 }))),
  };
  const sources = new Sources(ports as AutoscalerPorts);
  const measure = (checks: readonly ScalingCheck[], observer = new Observer()) =>
    sources.measure(job, "web", checks, observer);
  return { book, time, asked, measure };
}

test("a negative amount counts as missing, so one node cannot cancel the load of the others", async () => {
  expect(await open([10, -1000]).measure([memory])).toEqual([{ values: [10], missing: 1 }]);
});

test("the allocations of the whole job are searched only when the group has a new running one", async () => {
  const { book, time, measure } = open();
  const [observer, slots] = [new Observer(), book.slots()];
  const search = vi.spyOn(book.store.allocations, "ofJob");
  const evaluate = async () => {
    await time.pass(10_000);
    const [measurement] = await measure([memory], observer);
    return [measurement, search.mock.calls.length];
  };
  book.report("pending", slots.slice(1));
  expect(await evaluate()).toEqual([{ values: [10], missing: 0 }, 1]);
  expect(await evaluate()).toEqual([{ values: [10], missing: 0 }, 1]);
  book.report("running", slots.slice(1));
  expect(await evaluate()).toEqual([{ values: [20], missing: 0 }, 2]);
});

function queries(source: string, length: number): ScalingCheck[] {
  const check = checkOf({ kind: "prometheus", source, text: "up", windowMs: 0, offsetMs: 0, isRange: false });
  return Array.from({ length }, () => check);
}

test("a slow Prometheus does not hold up the queries for another", async () => {
  const { time, asked, measure } = open();
  void measure(queries("slow", 16));
  void measure(queries("fast", 1));
  await time.pass(1);
  expect(asked).toContain("fast");
});

test("the waiting queries of a policy that has ended are not sent", async () => {
  const { time, asked, measure } = open();
  const observer = new Observer();
  void measure(queries("slow", 40), observer);
  await time.pass(1);
  observer.isStopped = true;
  await time.pass(60_000);
  expect(asked).toHaveLength(16);
});
