import { describe, expect, test } from "vitest";
import { type Job, type Node, type NodeResources, Resources } from "#core/model";
import { checkPlan } from "#core/pipeline";
import type { Decision } from "#core/scheduler";
import { empty } from "#core/schema";
import { readAllocation } from "#core/store";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";

/** Creates a node with four cores of 1000 MHz, of which the last one is reserved for the system. */
function node(number: number): Node {
  const { nodeResources, reservedResources, ...rest } = sampleNode(number);
  const cpu = { cpuShares: 4000, totalCpuCores: 4, reservableCpuCores: [0, 1, 2, 3] };
  const reserved = { ...reservedResources!, cpu: { cpuShares: 1000, reservedCpuCores: [3] } };
  return { ...rest, nodeResources: { ...(nodeResources as NodeResources), cpu }, reservedResources: reserved };
}

function job(id: string, count: number, cores: readonly number[], cpu = 0): Job {
  const tasks = cores.map((wanted, at) =>
    sampleTask({ name: `task-${at}`, resources: empty(Resources, { cpu, cores: wanted, memoryMb: 10 }) }),
  );
  return sampleJob({ id, taskGroups: [sampleGroup({ count, tasks })] });
}

function run(book: RegionBook, wanted: Job): Decision {
  book.register(wanted);
  return book.run({ jobId: wanted.id });
}

const cpuOf = (book: RegionBook, id: string) =>
  book
    .slots(id)
    .map((slot) => Object.values(readAllocation(book.store, slot).alloc.allocatedResources?.tasks ?? {}))
    .map((tasks) => tasks.map(({ cpu }) => cpu));

describe("tasks that ask for cores", () => {
  test("get cores that no other allocation has, with their share of the CPU", () => {
    const book = regionBook([node(1)]);
    run(book, job("pair", 1, [1, 1]));
    expect(cpuOf(book, "pair")).toEqual([
      [
        { cpuShares: 1000, reservedCores: [0] },
        { cpuShares: 1000, reservedCores: [1] },
      ],
    ]);
    expect(book.store.nodes.columns.usedCpuMhz.get(0)).toBe(2000);
    const { queued, failures } = run(book, job("single", 2, [1]));
    expect(cpuOf(book, "single")).toEqual([[{ cpuShares: 1000, reservedCores: [2] }]]);
    expect(queued.get("web")).toBe(1);
    expect(failures.get("web")).toMatchObject({ dimensionExhausted: { cores: 1 } });
  });

  test("leave the rest of the CPU to others, and free their cores when they end", () => {
    const book = regionBook([node(1)]);
    run(book, job("pair", 1, [2]));
    expect(run(book, job("large", 1, [0], 1001)).queued.get("web")).toBe(1);
    expect(run(book, job("small", 1, [0], 1000)).queued.get("web")).toBe(0);
    book.report("complete", [...book.slots("pair"), ...book.slots("small")]);
    run(book, job("next", 1, [3]));
    expect(cpuOf(book, "next")).toEqual([[{ cpuShares: 3000, reservedCores: [0, 1, 2] }]]);
  });

  test("never share a core with a plan that was written in the meantime", () => {
    const book = regionBook([node(1)]);
    book.register(job("late", 1, [1]));
    const late = book.decide({ jobId: "late" });
    run(book, job("first", 1, [1]));
    expect([...checkPlan(book.store, late).refused.values()]).toEqual(["core 0 is taken"]);
  });
});
