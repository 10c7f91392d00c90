import { expect, test } from "vitest";
import { JobExplanation, JobWait, type NodeExplanation } from "#core/model";
import { empty } from "#core/schema";
import { explanationText } from "./explanations.ts";

const nowMs = Date.parse("2026-01-01T00:00:00Z");
const memory = { kind: "memory", message: "needs 212 MiB more memory", remedy: "free after job reports stops" };
const datacenter = { kind: "datacenter", message: "datacenter dc2 is not in [dc1]", remedy: "add dc2" };
const node = (number: number, ...obstacles: NonNullable<NodeExplanation["obstacles"]>): NodeExplanation => ({
  nodeId: `0000000${number}-0000-4000-8000-000000000000`,
  nodeName: `node-${number}`,
  nodeClass: "",
  obstacles,
});

test("many nodes are counted by class, and the best five are shown", () => {
  const nodes = [node(1, memory), node(2, memory, datacenter), node(3), node(4, memory), node(5, memory), node(6)];
  const obstacles = [
    { nodes: 9000, nodeClass: "large", kind: "memory", message: "too little memory is free" },
    { nodes: 100, nodeClass: "", kind: "datacenter", message: "datacenter dc2 is not in [dc1]" },
  ];
  const group = { group: "front", unplaced: 3, examined: 9100, obstacles, nodes };
  const explanation = empty(JobExplanation, { summary: "3 of 5 allocations have no place.", groups: [group] });
  expect(`\n${explanationText(explanation, false, nowMs)}\n`).toMatchInlineSnapshot(`
    "
    3 of 5 allocations have no place.

    Task Group "front" (3 without a place)
    * 00000001 (node-1): needs 212 MiB more memory
      free after job reports stops
    * 00000002 (node-2): needs 212 MiB more memory (and 1 more obstacle)
      free after job reports stops
    * 00000003 (node-3): has room now
    * 00000004 (node-4): needs 212 MiB more memory
      free after job reports stops
    * 00000005 (node-5): needs 212 MiB more memory
      free after job reports stops

    All 9100 Nodes
    Nodes  Class   First Obstacle
    9000   large   too little memory is free
    100    <none>  datacenter dc2 is not in [dc1]
    "
  `);
});

test("each reason for waiting is shown with its remedy, and with its end time if it has one", () => {
  const summary = "The job waits for its schedule.";
  const wait = empty(JobWait, { message: summary, remedy: "Launch it now.", untilMs: nowMs + 90_000 });
  const other = empty(JobWait, { message: "The schedulers are paused.", remedy: "Let them continue." });
  const text = explanationText(empty(JobExplanation, { summary, waits: [wait, other] }), false, nowMs);
  expect(text.split("\n")).toEqual([
    summary,
    "  Launch it now.",
    expect.stringMatching(/^ {2}Until .* \(1m30s from now\)$/),
    "* The schedulers are paused.",
    "  Let them continue.",
  ]);
});
