import { expect, test } from "vitest";
import { keptIn } from "./job-logs.ts";

test("only objects are taken from the answer of a node, and their NodeID is set to that node", () => {
  const answer = JSON.stringify(["a long text", [1, 2], { ID: "a", NodeID: "other" }]);
  expect(keptIn(answer, "node")).toEqual([{ ID: "a", NodeID: "node" }]);
});

test("the answer of a node is ignored if it lists implausibly many allocations", () => {
  expect(keptIn(JSON.stringify(Array.from({ length: 10_001 }, () => ({}))), "node")).toEqual([]);
});

test("the answer of a node is ignored if it has too many values", () => {
  expect(keptIn(JSON.stringify([{ Tasks: Array.from({ length: 300_000 }, () => ({})) }]), "node").length).toBe(0);
});
