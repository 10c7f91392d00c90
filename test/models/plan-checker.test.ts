import { expect, test } from "vitest";
import type { Usage } from "#core/store";
import { planFaults } from "./plan-checker.ts";
import { regionBook } from "./region-book.ts";
import { sampleGroup, sampleJob, sampleNode } from "./samples.ts";

const spreads = [{ attribute: "${node.datacenter}", weight: 50, spreadTarget: null }];
const book = regionBook(
  [sampleNode(0), sampleNode(1, { datacenter: "dc2" }), sampleNode(2, { schedulingEligibility: "ineligible" })],
  [sampleJob({ spreads, taskGroups: [sampleGroup({ count: 3 })] })],
);

test.each<[string, number[], Partial<Usage>]>([
  ["node-0 has too little memory", [0, 0, 1], { memoryMib: 5000 }],
  ["a port of node-0 is used twice", [0, 0, 1], { ports: [{ hostIp: "", value: 80 }] }],
  ["group web asks for 3 allocations and gets 2", [0, 1], {}],
  ["group web asks for 3 allocations and runs 4", [0, 0, 1, 1], {}],
  ["group web is not spread within one, although node-1 has room", [0, 0, 0], {}],
  ["node-2 is not eligible", [0, 1, 2], {}],
])("the plan checker notices that %s", (fault, nodes, known) => {
  const decision = book.decide();
  const usage = { cpuMhz: 100, memoryMib: 128, diskMib: 0, ports: [], ...known };
  const placements = nodes.map((node, nameIndex) => ({ node, nameIndex, usage, scores: [], placement: null }));
  const placed = decision.placed.map((batch) => ({ ...batch, placements }));
  expect(planFaults(book.store, { ...decision, placed })).toEqual([fault]);
});
