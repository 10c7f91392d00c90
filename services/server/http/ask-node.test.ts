import { Duplex, Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { CallerQuota } from "#core/api";
import { failure, FailureError, ok } from "#core/base";
import { ManualTime } from "#test/clients";
import { regionBook, sampleJob, sampleNode } from "#test/models";
import { until } from "#test/support";
import type { HttpPorts } from "./ports.ts";
import { HttpServer } from "./server.ts";

const ANSWER = Buffer.from(JSON.stringify("x".repeat(1024 * 1024)));

test("the answers of nodes count against the caller's memory, and a reader that stalls is cut off", async () => {
  const [node, timers, lengths] = [sampleNode(1), new ManualTime(), new CallerQuota(1.5 * ANSWER.length)];
  const { store } = regionBook([node], []);
  const server = new HttpServer({
    state: { store: () => store, current: async () => ok(undefined) },
    route: { isAlone: true },
    clients: { ownNodeId: () => node.id, ask: async () => ok({ frames: Readable.from([{ data: ANSWER }]) }) },
    region: "global",
    sharedRules: { authority: { authoritativeRegion: "global" } },
    hostNames: { own: [], allowed: [] },
    connectionsPerAddress: 0,
    listLengths: lengths,
    timers,
  } as unknown as HttpPorts);
  const url = `http://127.0.0.1:${await server.listen("127.0.0.1", 0).then((port) => port.ok && port.value)}`;
  onTestFinished(() => server.close());
  const ask = () => fetch(`${url}/v1/client/stats`, { headers: { "Accept-Encoding": "identity" } });
  // Like a tunnel from another agent, this connection has no timeout of its own.
  const stalled = Object.assign(new Duplex({ read: () => {}, write: () => {} }), { remoteAddress: "127.0.0.1" });
  server.connected(stalled);
  stalled.push("GET /v1/client/stats HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await until("the answer is being sent", () => stalled.writableLength > 0);
  expect((await ask()).status).toBe(429);
  await timers.pass(61_000);
  await until("the memory is released", () => lengths.held("127.0.0.1") === 0);
  expect(stalled.destroyed).toBe(true);
  expect(await (await ask()).text()).toHaveLength(ANSWER.length);
});

test("a log stream that loses its node is cut off, and is not reported as a fault of the server", async () => {
  const [node, log, report] = [sampleNode(1), vi.fn(), vi.fn()];
  const book = regionBook([node]);
  book.register(sampleJob());
  book.run();
  const frames = new Readable({ objectMode: true, read: () => undefined });
  frames.push({ data: Buffer.from("hello") });
  const server = new HttpServer({
    state: { store: () => book.store, current: async () => ok(undefined) },
    route: { isAlone: true },
    clients: { ownNodeId: () => node.id, ask: async () => ok({ frames }) },
    region: "global",
    sharedRules: { authority: { authoritativeRegion: "global" } },
    hostNames: { own: [], allowed: [] },
    connectionsPerAddress: 0,
    timers: new ManualTime(),
    listLengths: new CallerQuota(ANSWER.length),
    logger: { log },
    report,
  } as unknown as HttpPorts);
  const url = `http://127.0.0.1:${await server.listen("127.0.0.1", 0).then((port) => port.ok && port.value)}`;
  onTestFinished(() => server.close());
  const allocId = book.store.allocations.idAt(0);
  const answer = await fetch(`${url}/v1/client/fs/logs/${allocId}?task=main&type=stdout&plain=true`);
  frames.destroy(new FailureError(failure("unavailable", "it broke")));
  await expect(answer.text()).rejects.toThrow();
  expect(report).not.toHaveBeenCalled();
  expect(log).toHaveBeenCalledWith("debug", expect.any(String), { nodeId: node.id, allocId, reason: "it broke" });
});
