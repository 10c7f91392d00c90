import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server } from "node:net";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { Prng } from "#core/base";
import { sleep } from "#client/waiting";
import { ManualTime, MemoryLogger } from "#test/clients";
import { sampleNode } from "#test/models";
import type { ByteStream, ServerConnections } from "./connection.ts";
import { RpcLink } from "./rpc-link.ts";

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns a link that knows one working server and three silent ones. It begins with a silent one. */
async function createLink() {
  const working = createHttp2Server().on("stream", (stream) => stream.on("error", () => undefined));
  const silent = [1, 2, 3].map(() => createServer((socket) => socket.on("error", () => undefined).resume()));
  const addresses = await Promise.all([working, ...silent].map(listen));
  const timers = new ManualTime();
  const ports = { timers, random: new Prng(1), logger: new MemoryLogger(), requests: () => undefined };
  const link = new RpcLink({ ...ports, servers: addresses.slice(1, 2), region: "global" });
  link.learn(addresses);
  onTestFinished(() => link.close());
  const { id: nodeId, secretId } = sampleNode(1);
  const beat = () => link.heartbeat({ nodeId, secretId, status: "ready" }, new AbortController().signal);
  return { link, timers, beat, working, address: addresses[0] };
}

test("a node finds the working server without waiting for each silent one to time out", async () => {
  const { link, timers, beat, working, address } = await createLink();
  const [reached, answer] = [once(working, "stream"), beat()];
  await timers.pass(500);
  expect(await answer).toMatchObject({ failure: { message: expect.stringContaining(`${address} did`) as string } });
  await reached;
  expect(link.servers[0]).toBe(address);
});

test("a server that connects quickly but has stopped answering does not win over a slower one", async () => {
  const [timers, dialled] = [new ManualTime(), [] as string[]];
  const connect = (address: string): ServerConnections => {
    dialled.push(address);
    const open = () => Object.assign(new PassThrough(), { write() {}, cancel() {} }) as unknown as ByteStream;
    const connected = () => sleep(timers, address === "stuck:1" ? 0 : 1000).then(() => true);
    return { address, control: open, data: open, close() {}, connected };
  };
  const ports = { timers, random: new Prng(1), logger: new MemoryLogger(), requests: () => undefined };
  const link = new RpcLink({ ...ports, servers: ["stuck:1"], region: "global", connect });
  link.learn(["far:1"]);
  const { id: nodeId, secretId } = sampleNode(1);
  link.watchAllocations({ nodeId, secretId }, () => {});
  await timers.pass(15_000);
  link.close();
  expect(dialled).toEqual(["stuck:1", "far:1"]);
});
