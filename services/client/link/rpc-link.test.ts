import { PassThrough } from "node:stream";
import { expect, test, vi } from "vitest";
import { ok, Prng } from "#core/base";
import { AllocationPush, CallUp, NodeDown, NodeUp, OpenRequest, PushedAllocation } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { Presence } from "#client/node";
import { ManualTime, MemoryLogger } from "#test/clients";
import { sampleNode } from "#test/models";
import { until } from "#test/support";
import type { ByteStream } from "./connection.ts";
import { RpcLink } from "./rpc-link.ts";

const TTL_MS = 10_000;
const GRACE_MS = 10_000;
const lease = { heartbeatTtlMs: TTL_MS, known: true, isPending: false, servers: ["a:1", "b:1", "c:1"] };

/** A stream on which every call gets a lease, unless the address drops all packets. */
function streamTo(isReachable: boolean): ByteStream {
  const stream = new PassThrough();
  const write = (bytes: Buffer): void => {
    const up = decodeBinary(NodeUp, bytes);
    if (!isReachable || !up.ok) return;
    stream.emit("data", encodeBinary(NodeDown, empty(NodeDown, { callId: up.value.callId, lease })));
  };
  return Object.assign(stream, { write, cancel: () => {} }) as unknown as ByteStream;
}

test("a second watch asks the server for the complete list again", async () => {
  const stream = streamTo(true);
  const write = vi.spyOn(stream, "write");
  const connect = (address: string) => ({ address, control: () => stream, data: () => stream, close: () => {} });
  const ports = { timers: new ManualTime(), random: new Prng(1), logger: new MemoryLogger(), connect };
  const link = new RpcLink({ ...ports, servers: ["a:1"], region: "global", requests: () => undefined });
  const { id: nodeId, secretId } = sampleNode(1);
  link.watchAllocations({ nodeId, secretId }, () => {})[Symbol.dispose]();
  link.watchAllocations({ nodeId, secretId }, () => {});
  await until("the second request", () => write.mock.calls.length === 2);
  link.close();
});

test("a client that reaches only its load balancer returns to it before the node counts as down", async () => {
  const [clock, node, abort] = [new ManualTime(), sampleNode(1), new AbortController()];
  const ports = { clock, timers: clock, random: new Prng(1), logger: new MemoryLogger() };
  const streams: ByteStream[] = [];
  const connect = (address: string) => {
    const stream = streamTo(address === "balancer:1");
    streams.push(stream);
    return { address, control: () => stream, data: () => stream, close: () => {} };
  };
  const link = new RpcLink({ ...ports, servers: ["balancer:1"], region: "global", requests: () => undefined, connect });
  let [reachedMs, longestSilenceMs] = [clock.monotonicMs(), 0];
  const onReached = (): void => {
    longestSilenceMs = Math.max(longestSilenceMs, clock.monotonicMs() - reachedMs);
    reachedMs = clock.monotonicMs();
  };
  new Presence({
    ...ports,
    link,
    credentials: { nodeId: node.id, secretId: node.secretId },
    node: () => node,
    signal: abort.signal,
    onReached,
    silenceLimitMs: () => undefined,
    onRegistered: () => {},
  }).start();
  for (let cut = 0; cut < 5; cut++) {
    await clock.pass(60_000);
    streams.at(-1)?.emit("end");
  }
  abort.abort();
  link.close();
  expect(streams.length).toBeGreaterThan(5);
  expect(longestSilenceMs).toBeLessThan(TTL_MS + GRACE_MS);
});

test("a namespace that holds all answers of a node is told so, and other namespaces are still answered", async () => {
  const [control, outcomes] = [streamTo(true), new Map<string, string>()];
  const write = (bytes: Buffer): boolean => {
    const up = decodeBinary(CallUp, bytes);
    if (up.ok) outcomes.set(up.value.requestId, up.value.failure?.code ?? "answered");
    return true;
  };
  const data = () => Object.assign(new PassThrough(), { write }) as unknown as ByteStream;
  const link = new RpcLink({
    servers: ["a:1"],
    region: "global",
    connect: (address) => ({ address, control: () => control, data, close: () => {} }),
    requests: () => async () => ok({ frames: new PassThrough({ objectMode: true }) }),
    namespaceOf: ({ requestId }) => requestId.split(" ")[0],
    timers: new ManualTime(),
    random: new Prng(1),
    logger: new MemoryLogger(),
  });
  await link.register(sampleNode(1), new AbortController().signal);
  for (const requestId of [...Array.from({ length: 400 }, (_, index) => `greedy ${index}`), "modest"])
    control.emit("data", encodeBinary(NodeDown, empty(NodeDown, { open: empty(OpenRequest, { requestId }) })));
  await until("the other namespace has an answer", () => outcomes.has("modest"));
  expect(["greedy 255", "greedy 256", "modest"].map((id) => outcomes.get(id))).toEqual([
    "answered",
    "too_many",
    "answered",
  ]);
  link.close();
});

test("the log says so if a list of allocations cannot be read", async () => {
  const [control, logger] = [streamTo(true), new MemoryLogger()];
  const link = new RpcLink({
    servers: ["a:1"],
    region: "global",
    connect: (address) => ({ address, control: () => control, data: () => control, close: () => {} }),
    requests: () => undefined,
    timers: new ManualTime(),
    random: new Prng(1),
    logger,
  });
  await link.register(sampleNode(1), new AbortController().signal);
  const allocations = empty(AllocationPush, { changed: [empty(PushedAllocation, { id: sampleNode(1).id })] });
  control.emit("data", encodeBinary(NodeDown, empty(NodeDown, { allocations })));
  expect(logger.lines).toEqual([expect.stringContaining("its list of allocations cannot be read: allocation")]);
  link.close();
});
