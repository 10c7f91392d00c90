import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Prng } from "#core/base";
import { ManualTime, MemoryLogger } from "#test/clients";
import { sampleNode } from "#test/models";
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
