import { expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import { AllocListStub, type ClientStatus, Evaluation } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { command } from "./stop.ts";

/** Stops a job that has one allocation on the node "n", and returns the hints. */
async function hintsOf(clientStatus: ClientStatus, nodes: Result<object[]>): Promise<string> {
  let hints = "";
  const answers = new Map<string, Result<unknown>>([
    ["jobs.list", ok([{ id: "web", namespace: "default" }])],
    ["job.deregister", ok({ evalId: "e", rolloutId: "" })],
    ["evaluation.read", ok(empty(Evaluation, { status: "complete" }))],
    ["job.allocations", ok([empty(AllocListStub, { id: "a", nodeId: "n", clientStatus })])],
    ["nodes.list", nodes],
  ]);
  const answer = async (endpoint: string): Promise<unknown> => answers.get(endpoint) ?? ok([]);
  const context = {
    program: "drover",
    args: ["web"],
    flags: { bool: () => false, int: () => undefined },
    io: { out: () => undefined, err: (text: string) => void (hints += text) },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: async () => undefined,
    api: { read: answer, list: answer },
  };
  expect(await command.run(context as unknown as Context)).toBe(0);
  return hints;
}

test.each([
  ["unknown", ok([{ id: "n", status: "disconnected" }])],
  ["lost", ok([{ id: "n", status: "down" }])],
  ["lost", err("denied", "Permission denied")],
] as const)("a stop warns that an allocation that is %s may still run (%#)", async (clientStatus, nodes) => {
  expect(await hintsOf(clientStatus, nodes)).toMatch(/1 allocation may still run.*drover alloc status a/);
});

test("a stop does not warn of an allocation that has ended, or whose node has returned", async () => {
  expect(await hintsOf("complete", ok([{ id: "n", status: "down" }]))).toBe("");
  expect(await hintsOf("lost", ok([{ id: "n", status: "ready" }]))).toBe("");
});
