import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { uncheckedCaller } from "#core/acl";
import { EventBroker } from "#core/events";
import { ManualLeader, regionBook, sampleJob, sampleNode } from "#test/models";
import { Cancellation } from "../cancellation.ts";
import { YieldQueue } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { eventHandlers } from "./events.ts";

const { store } = regionBook([sampleNode(1)], [sampleJob()]);
const yieldQueue = new YieldQueue();
const rows = [{ table: "jobs", id: "web", namespace: "default", kind: "upsert" }] as const;

async function openStream() {
  const { clock } = new ManualLeader();
  const events = new EventBroker(clock, 100);
  const request = {
    queryAll: () => ["Job:web"],
    namespace: "default",
    caller: uncheckedCaller,
    options: { minIndex: 0 },
    cancellation: new Cancellation(),
  };
  const ports = { events, timers: clock, yieldQueue };
  const reply = await eventHandlers["events.stream"](request as unknown as ApiRequest, ports as unknown as HttpPorts);
  if (reply.kind !== "stream") throw new Error(JSON.stringify(reply));
  const chunks = reply.chunks[Symbol.asyncIterator]();
  const change = (index: number): void => events.changed({ index, rows, allocations: [] }, store);
  return { clock, change, read: async () => (await chunks.next()).value as string | undefined };
}

test("a stream begins with a heartbeat, and has another after ten seconds of silence", async () => {
  const { clock, change, read } = await openStream();
  expect(await read()).toBe("{}\n");
  const next = read();
  await clock.pass(1);
  await clock.pass(10_000);
  expect(await next).toBe("{}\n");
  change(7);
  expect(JSON.parse((await read()) ?? "")).toMatchObject({ Index: 7, Events: [{ Topic: "Job", Key: "web" }] });
});

test("a reader that is too slow is told so in the last line of its stream", async () => {
  const { change, read } = await openStream();
  await read();
  for (let index = 1; index <= 20_001; index++) change(index);
  expect([await read(), await read()]).toEqual([expect.stringMatching(/^\{"Error":".*not read in time/), undefined]);
});

test("streams that are woken together do not all encode their events in one turn", async () => {
  const streams = await Promise.all(Array.from({ length: 20 }, openStream));
  for (const { read } of streams) await read();
  let [nowMs, sent] = [performance.now(), 0];
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 1));
  onTestFinished(() => clock.mockRestore());
  const sentInTurn = nextTurn().then(() => sent);
  const reads: Promise<unknown>[] = [];
  for (const { change, read } of streams) {
    change(7);
    reads.push(read().then(() => sent++));
  }
  await Promise.all(reads);
  expect(await sentInTurn).toBeLessThan(streams.length);
});
