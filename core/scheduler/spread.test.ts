import { describe, expect, test } from "vitest";
import {
  type Constraint,
  defaultSchedulerConfiguration,
  type Job,
  type Node,
  NodeResources,
  type Spread,
} from "#core/model";
import { computedClassOf, type Decision } from "#core/scheduler";
import { empty } from "#core/schema";
import { type RegionBook, regionBook, sampleGroup, sampleJob, sampleNode } from "#test/models";

const spreadOver = (percents: Readonly<Record<string, number>> = {}): Spread => ({
  attribute: "${node.datacenter}",
  weight: 100,
  spreadTarget: Object.entries(percents).map(([value, percent]) => ({ value, percent })),
});

function node(number: number, known: Partial<Node>): Node {
  const made = sampleNode(number, known);
  return { ...made, computedClass: computedClassOf(made) };
}

/** Creates a region with the same number of nodes in each of three datacenters. */
function region(nodes: number, job: Partial<Job>, count: number): RegionBook {
  const all = Array.from({ length: nodes }, (_, at) => node(at + 1, { datacenter: `dc${(at % 3) + 1}` }));
  return regionBook(all, [sampleJob({ taskGroups: [sampleGroup({ count })], ...job })]);
}

/** Returns the number of new allocations in each datacenter. */
function datacenters({ store }: RegionBook, decision: Decision): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { node: slot } of decision.placed.flatMap((group) => group.placements)) {
    const { datacenter } = store.nodes.at(slot) as Node;
    counts[datacenter] = (counts[datacenter] ?? 0) + 1;
  }
  return counts;
}

describe("spreads", () => {
  test("without targets, every value gets the same number of allocations", () => {
    const book = region(9, { spreads: [spreadOver()] }, 12);
    expect(datacenters(book, book.decide())).toEqual({ dc1: 4, dc2: 4, dc3: 4 });
  });

  test("targets get their percentages, and other values share the rest", () => {
    const book = region(9, { spreads: [spreadOver({ dc1: 60, dc2: 20 })] }, 10);
    expect(datacenters(book, book.decide())).toEqual({ dc1: 6, dc2: 2, dc3: 2 });
  });

  test("allocations that are already running are counted", () => {
    const book = region(9, { datacenters: ["dc1"] }, 2);
    book.run();
    book.register(sampleJob({ spreads: [spreadOver()], taskGroups: [sampleGroup({ count: 6 })] }));
    expect(datacenters(book, book.decide())).toEqual({ dc2: 2, dc3: 2 });
  });

  test("a new version may remove the spread of the previous one (CVE-2022-24684)", () => {
    const book = region(3, { spreads: [spreadOver()] }, 3);
    book.run();
    book.register(sampleJob({ taskGroups: [sampleGroup({ count: 5 })] }));
    expect(book.decide().placed.flatMap(({ placements }) => placements)).toHaveLength(2);
  });

  test("a value whose nodes are full does not block the others", () => {
    const small = empty(NodeResources, {
      cpu: { cpuShares: 100, totalCpuCores: 1, reservableCpuCores: null },
      memory: { memoryMb: 8192 },
      disk: { diskMb: 100_000 },
    });
    const nodes = [node(1, { datacenter: "dc1", nodeResources: small }), node(2, { datacenter: "dc2" })];
    const book = regionBook(nodes, [sampleJob({ spreads: [spreadOver()], taskGroups: [sampleGroup({ count: 6 })] })]);
    expect(datacenters(book, book.decide())).toEqual({ dc1: 1, dc2: 5 });
  });
});

test("the scores show affinities and spreads", () => {
  const affinity = { lTarget: "${node.datacenter}", operand: "=", rTarget: "dc1", weight: 50 };
  const affinities = [affinity, { ...affinity, lTarget: "${node.class}", rTarget: "gold", weight: 25 }];
  const book = regionBook([node(1, {})], [sampleJob({ affinities, spreads: [spreadOver({ dc1: 50, dc2: 50 })] })]);
  const scores = new Map(book.decide().placed[0]?.placements[0]?.scores[0]?.scores);
  expect(scores.get("node-affinity")).toBeCloseTo(2 / 3);
  expect(scores.get("allocation-spread")).toBe(-1);
});

describe("distinct_property", () => {
  const constraint: Constraint = { lTarget: "${node.datacenter}", operand: "distinct_property", rTarget: "2" };

  test("limits the allocations of a job for each value, and names the reason in the metric", () => {
    const book = region(6, { constraints: [constraint] }, 7);
    const decision = book.decide();
    expect(datacenters(book, decision)).toEqual({ dc1: 2, dc2: 2, dc3: 2 });
    const reason = (name: string): string => `distinct_property: \${node.datacenter}=${name} used by 2 allocs`;
    expect(decision.failures.get("web")?.constraintFiltered).toEqual({
      [reason("dc1")]: 2,
      [reason("dc2")]: 2,
      [reason("dc3")]: 2,
    });
  });

  test("a constraint of a group does not count other groups", () => {
    const taskGroups = ["a", "b"].map((name) => sampleGroup({ name, count: 6, constraints: [constraint] }));
    const book = region(3, { taskGroups }, 0);
    expect(datacenters(book, book.decide())).toEqual({ dc1: 4, dc2: 4, dc3: 4 });
  });

  test("nodes without the property get nothing", () => {
    const book = region(2, { constraints: [{ ...constraint, lTarget: "${meta.rack}" }] }, 1);
    expect(book.decide().failures.get("web")?.constraintFiltered).toEqual({ 'missing property "${meta.rack}"': 2 });
  });
});

test("the spread algorithm prefers empty nodes", () => {
  const book = region(4, {}, 4);
  const nodesOf = (decision: Decision): number =>
    new Set(decision.placed.flatMap((group) => group.placements).map((placement) => placement.node)).size;
  const other = sampleJob({ id: "other", taskGroups: ["a", "b", "c"].map((name) => sampleGroup({ name })) });
  book.register(other);
  expect(nodesOf(book.decide({ jobId: "other" }))).toBe(1);
  const configuration = { ...defaultSchedulerConfiguration(), schedulerAlgorithm: "spread" };
  book.apply({ name: "schedulerConfigure", payload: { configuration, enforceIndex: false, checkIndex: 0 } });
  expect(nodesOf(book.decide({ jobId: "other" }))).toBe(3);
});
