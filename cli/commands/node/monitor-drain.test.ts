import { expect, test } from "vitest";
import { ok } from "#core/base";
import { Allocation, DrainStrategy, Node } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { sampleGroup, sampleJob } from "#test/models";
import { monitorDrain } from "./monitor-drain.ts";

/** Returns what the monitor prints during 90 seconds in which the allocations do not change. */
async function watchStalled(allocs: readonly Allocation[]): Promise<string[]> {
  const stop = new AbortController();
  const written: string[] = [];
  const write = (text: string): void => void written.push(text);
  let nowMs = 0;
  const context = {
    program: "drover",
    io: { out: write, err: write },
    signal: stop.signal,
    nowMs: () => nowMs,
    sleep: (durationMs: number) => {
      nowMs += durationMs;
      if (nowMs === 19_000) expect(written.join("")).not.toContain("still");
      if (nowMs >= 90_000) stop.abort();
      return Promise.resolve();
    },
    api: {
      read: () => Promise.resolve(ok(empty(Node, { drainStrategy: empty(DrainStrategy) }))),
      list: () => Promise.resolve(ok(allocs)),
    },
  };
  expect(await monitorDrain(context as unknown as Context, "n")).toBe(1);
  return written;
}

test("the monitor of a stalled drain names a disk that has nowhere to go", async () => {
  const group = sampleGroup({ ephemeralDisk: { sticky: true, migrate: true, sizeMb: 1 } });
  const job = sampleJob({ taskGroups: [group] });
  const stopped = empty(Allocation, {
    id: "a",
    job,
    taskGroup: group.name,
    clientStatus: "complete",
    desiredStatus: "stop",
  });
  const written = await watchStalled([
    { ...stopped, desiredTransition: { ...stopped.desiredTransition, migrate: true } },
  ]);
  expect(written.join("").match(/disk of alloc "a" waits/g)).toHaveLength(1);
});

test("the monitor of a stalled drain names the remaining jobs only once", async () => {
  const written = await watchStalled(
    ["web", "web", "api"].map((jobId, at) =>
      empty(Allocation, { id: String(at), jobId, clientStatus: "running", desiredStatus: "run" }),
    ),
  );
  expect(written.join("").match(/still on the node: web, api\n/g)).toHaveLength(1);
  expect(written.at(-1)).toContain("`drover job status web`");
});

test("the monitor does not claim that lost allocations have stopped", async () => {
  const written: string[] = [];
  const nodes = [empty(Node, { drainStrategy: empty(DrainStrategy) }), empty(Node)];
  const allocs = (["running", "lost"] as const).map((clientStatus) => empty(Allocation, { id: "a", clientStatus }));
  const context = {
    io: { out: (text: string) => written.push(text), err: () => undefined },
    signal: new AbortController().signal,
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    api: { read: () => Promise.resolve(ok(nodes.shift())), list: () => Promise.resolve(ok([allocs.shift()])) },
  };
  expect(await monitorDrain(context as unknown as Context, "n")).toBe(1);
  expect(written.join("")).toContain("its tasks may still run");
  expect(written.join("")).not.toContain("have stopped");
});

test.each([
  ["drover", "down", 1, "lost"],
  ["drover", "disconnected", 1, "unknown"],
  ["nomad", "down", 0, "lost"],
] as const)(
  "%s warns of tasks on a node that was %s before the drain, and exits with %i",
  async (program, status, code, clientStatus) => {
    const written: string[] = [];
    const context = {
      program,
      io: { out: (text: string) => written.push(text), err: () => undefined },
      signal: new AbortController().signal,
      nowMs: () => 0,
      api: {
        read: () => Promise.resolve(ok(empty(Node, { status }))),
        list: () => Promise.resolve(ok([empty(Allocation, { id: "a", clientStatus })])),
      },
    };
    expect(await monitorDrain(context as unknown as Context, "n", "drain strategy set")).toBe(code);
    expect(written.join("")).toContain("its tasks may still run");
    expect(written.join("")).not.toContain("have stopped");
  },
);
