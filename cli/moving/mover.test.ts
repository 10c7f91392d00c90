import { expect, test } from "vitest";
import { ok } from "#core/base";
import { AllocListStub, PeriodicConfig, TaskState } from "#core/model";
import type { MoveStep } from "#core/moving";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { sampleJob } from "#test/models";
import { Mover } from "./mover.ts";
import type { Remote } from "./remote.ts";

/** Hands over a job whose only allocation in the source is lost. Returns the output and the writes to the source. */
async function handOver(
  state: "running" | "dead",
  nodes: readonly object[],
  jobId = "web",
): Promise<[string, string[]]> {
  const job = sampleJob({ periodic: jobId === "web" ? null : empty(PeriodicConfig, { prohibitOverlap: true }) });
  const taskStates = { main: empty(TaskState, { state }) };
  const lost = empty(AllocListStub, { id: "a", jobId, nodeId: "n", nodeName: "one", clientStatus: "lost", taskStates });
  const [output, writes]: [string[], string[]] = [[], []];
  const source = {
    list: async (endpoint: string) => (endpoint === "nodes.list" ? nodes : [lost]),
    read: async (endpoint: string) => (endpoint === "job.read" ? { ...job, stop: writes.length > 0 } : undefined),
    write: async (endpoint: string) => void writes.push(endpoint),
  } as unknown as Remote;
  const target = {
    list: async () => [],
    read: async () => undefined,
    write: async () => undefined,
    api: { call: async () => ok(undefined), objectOf: () => ok({ jobModifyIndex: 1 }) },
  } as unknown as Remote;
  const print = (text: string): void => void output.push(text);
  const context = { io: { out: print, err: print }, signal: new AbortController().signal, nowMs: () => 0 };
  const item = { kind: "job", key: "job:default/web", value: job } as const;
  const step: MoveStep = { item, existing: undefined, action: "create", notes: [], needs: [], stopsSource: "before" };
  const move = { source, target, planned: new Map([[item.key, item]]), jobsAtOnce: 1, timeoutMs: 0 };
  await new Mover(context as unknown as Context, move).apply([step]);
  return [output.join(""), writes];
}

test.each(["web", "web/periodic-1"])("a job is not handed over while a lost allocation of %s may run", async (id) => {
  expect(await handOver("running", [{}], id)).toEqual([expect.stringContaining("may still run on node one"), []]);
});

test("a lost allocation does not hold up a handover if its tasks have ended, or its node has been purged", async () => {
  expect((await handOver("dead", [{}]))[1]).toEqual(["job.deregister"]);
  expect((await handOver("running", []))[1]).toEqual(["job.deregister"]);
});

test("the advice fits a node that is back, and the allocations of other jobs do not count", async () => {
  expect((await handOver("running", [{ status: "ready" }]))[0]).toContain("wait until its tasks have ended");
  expect((await handOver("running", [{}], "web/api"))[1]).toEqual(["job.deregister"]);
});
