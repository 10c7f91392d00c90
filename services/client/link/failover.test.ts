import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server } from "node:net";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { failure, Prng } from "#core/base";
import { NodeDown, NodeUp, toWireFailure } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { Presence } from "#client/node";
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

test("repeated searches connect to each silent server only once", async () => {
  const [timers, dialled] = [new ManualTime(), [] as string[]];
  const connect = (address: string): ServerConnections => {
    dialled.push(address);
    return followerAt(address, timers, () => true);
  };
  const ports = { timers, random: new Prng(1), logger: new MemoryLogger(), requests: () => undefined };
  const link = new RpcLink({ ...ports, servers: ["a:1", "b:1"], region: "global", connect });
  void link.register(sampleNode(1), new AbortController().signal);
  for (let second = 0; second < 4; second++) await timers.pass(1000).then(() => link.seekFasterServer());
  link.close();
  expect(dialled.toSorted()).toEqual(["a:1", "b:1"]);
});

const TTL_MS = 10_000;
const GRACE_MS = 10_000;
const HOLD_MS = 5_000;

/** A follower that is cut off holds a new stream for some time and then ends it. Its older streams fall silent. */
function followerAt(address: string, timers: ManualTime, isCutOff: () => boolean): ServerConnections {
  const lease = { heartbeatTtlMs: TTL_MS, known: true, isPending: false, servers: ["a:1", "b:1", "c:1", "d:1", "e:1"] };
  const unknown = { failure: toWireFailure(failure("bad_request", "unknown request")) };
  const open = (): ByteStream => {
    const stream = new PassThrough();
    if (isCutOff()) timers.after(HOLD_MS, () => stream.emit("end"));
    const write = (bytes: Buffer): void => {
      const up = decodeBinary(NodeUp, bytes);
      if (isCutOff() || !up.ok) return;
      const answer = up.value.register || up.value.heartbeat ? { lease } : unknown;
      stream.emit("data", encodeBinary(NodeDown, empty(NodeDown, { callId: up.value.callId, ...answer })));
    };
    return Object.assign(stream, { write, cancel() {} }) as unknown as ByteStream;
  };
  return { address, control: open, data: open, close() {}, connected: () => Promise.resolve(true) };
}

/** Cuts two of five servers off. The node uses one of them under a name. Returns its longest time without a lease. */
async function longestSilenceMs(seed: number, limitMs?: number, connectMs = 0): Promise<number> {
  const [clock, node, abort] = [new ManualTime(), sampleNode(1), new AbortController()];
  const ports = { clock, timers: clock, random: new Prng(seed), logger: new MemoryLogger() };
  const [cutOff, reached] = [[] as string[], [] as number[]];
  const connect = (address: string) => ({
    ...followerAt(address, clock, () => cutOff.includes(address)),
    ...(connectMs > 0 && { connected: () => sleep(clock, connectMs).then(() => true) }),
  });
  const link = new RpcLink({ ...ports, servers: ["name:1"], region: "global", requests: () => undefined, connect });
  new Presence({
    ...ports,
    link,
    credentials: { nodeId: node.id, secretId: node.secretId },
    node: () => node,
    signal: abort.signal,
    onReached: () => reached.push(clock.monotonicMs()),
    silenceLimitMs: () => limitMs,
    onRegistered() {},
  }).start();
  await clock.pass(12_000);
  cutOff.push("name:1", "a:1", "b:1");
  await clock.pass(40_000);
  abort.abort();
  link.close();
  return Math.max(...reached.map((atMs, at) => (reached[at + 1] ?? clock.monotonicMs()) - atMs));
}

test("followers that accept connections but cannot reach the leader do not get a node marked as down", async () => {
  for (let seed = 1; seed <= 40; seed++) expect(await longestSilenceMs(seed)).toBeLessThan(TTL_MS + GRACE_MS);
});

test.each([5000, 10_000, 15_000])(
  "silent followers do not let a stop_on_client_after of %i ms expire",
  async (limitMs) => {
    for (let seed = 1; seed <= 10; seed++) expect(await longestSilenceMs(seed, limitMs)).toBeLessThan(limitMs);
  },
);

test("a server that is slow to connect is found before a short stop_on_client_after expires", async () => {
  expect(await longestSilenceMs(1, 8000, 1500)).toBeLessThan(8000);
});
