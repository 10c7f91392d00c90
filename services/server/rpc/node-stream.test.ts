import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { type Logger, ok, Prng, Secret } from "#core/base";
import { AllocationReport, Node, NodeResources } from "#core/model";
import { CallUp, NODE_STREAM_VERSION, NodeDown, NodeUp, OpenRequest, PushedAllocation } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { ManualTime, MemoryLogger } from "#test/clients";
import { sampleJob } from "#test/models";
import { until } from "#test/support";
import type { ByteStream } from "./byte-stream.ts";
import { UnsentMemory } from "./memory.ts";
import type { MemoryPort } from "./message-reader.ts";
import { NodeStream } from "./node-stream.ts";
import { NodeStreams } from "./node-streams.ts";
import type { IdentitiesPort, NodesPort } from "./ports.ts";

/** A fake of the server's end of a node's stream. `answers` holds what was sent to the node. */
class Wire extends Duplex {
  readonly answers: NodeDown[] = [];
  readonly memory: MemoryPort = { take: () => true, release: () => undefined };
  /** Whether the node reads what it is sent. */
  isReading = true;
  readonly remoteAddress = "192.0.2.1";
  refusal: string | undefined;

  constructor() {
    super({ objectMode: true });
  }

  exemptBacklog(): void {}

  override _read(): void {
    // `push` is called by the test.
  }

  override _write(bytes: Buffer, _encoding: BufferEncoding, done: () => void): void {
    const down = decodeBinary(NodeDown, bytes);
    if (down.ok) this.answers.push(down.value);
    if (this.isReading) done();
  }

  refuse(reason: string): void {
    this.refusal = reason;
    this.end();
  }

  call(callId: number, up: Partial<NodeUp>): void {
    const message = empty(NodeUp, { callId, version: NODE_STREAM_VERSION, region: "global", ...up });
    this.push(Buffer.from(encodeBinary(NodeUp, message)));
  }
}

const credentials = { nodeId: "n", secretId: new Secret("s") };

function serve(
  nodes: Partial<NodesPort>,
  unsentMemory = new UnsentMemory(),
): { readonly wire: Wire; readonly logged: string[]; stream: NodeStream } {
  const wire = new Wire();
  const logged: string[] = [];
  const logger: Logger = { log: (_, message) => void logged.push(message), child: () => logger };
  const options = {
    nodes: nodes as NodesPort,
    identities: {} as IdentitiesPort,
    region: "global",
    logger,
    unsentMemory,
  };
  const stream = new NodeStream(wire as unknown as ByteStream, options, () => ({ [Symbol.dispose]: () => undefined }));
  stream.start();
  return { wire, logged, stream };
}

test("a node that asks for its allocations several times at once is told only once about a change", async () => {
  const watching = new Set<number>();
  let count = 0;
  const watch: NodesPort["watch"] = async () => {
    const own = ++count;
    await Promise.resolve();
    watching.add(own);
    return ok({ [Symbol.dispose]: () => void watching.delete(own) });
  };
  const { wire, stream } = serve({ watch });
  for (let callId = 1; callId <= 10; callId++) wire.call(callId, { watch: credentials });
  await expect.poll(() => wire.answers.length).toBe(10);
  expect(watching.size).toBe(1);
  stream.end(ok(undefined));
  expect(watching.size).toBe(0);
});

test("a call that fails unexpectedly is answered and logged, and the server keeps running", async () => {
  const heartbeat: NodesPort["heartbeat"] = () => Promise.reject(new TypeError("x is null"));
  const { wire, logged } = serve({ heartbeat });
  wire.call(1, { heartbeat: { credentials, status: "ready" } });
  await expect.poll(() => wire.answers.length).toBe(1);
  expect(wire.answers[0]).toMatchObject({ callId: 1, failure: { code: "internal" } });
  expect(logged).toEqual(["a call from a node failed: x is null"]);
});

test("allocations that a node does not read cannot fill the server's memory", async () => {
  let push: Parameters<NodesPort["watch"]>[2] | undefined;
  const watch: NodesPort["watch"] = (_node, _secret, wanted) => {
    push = wanted;
    return Promise.resolve(ok({ [Symbol.dispose]: () => undefined }));
  };
  const { wire } = serve({ watch });
  wire.call(1, { watch: credentials });
  await expect.poll(() => wire.answers.length).toBe(1);
  wire.isReading = false;
  const job = sampleJob({ meta: { large: "x".repeat(1024 * 1024) } });
  const allocation = empty(PushedAllocation, { desiredStatus: "run", clientStatus: "pending" });
  for (let index = 1; index <= 100; index++)
    push?.({ index, isFull: true, regionId: "", changed: [{ job, allocation }], removed: [] });
  expect(wire.writableLength).toBeLessThan(40);
});

test("unread allocations are limited for all nodes together, and an ended stream returns its share", async () => {
  const memory = new UnsentMemory();
  // This leaves room for two of the lists.
  expect(memory.of("192.0.2.1").take(510 * 1024 * 1024)).toBe(true);
  const job = sampleJob({ meta: { large: "x".repeat(900 * 1024) } });
  const changed = [{ job, allocation: empty(PushedAllocation, { desiredStatus: "run", clientStatus: "pending" }) }];
  const connect = async () => {
    const watched = serve({ watch }, memory);
    watched.wire.isReading = false;
    watched.wire.call(1, { watch: credentials });
    await until("the list is sent", () => watched.wire.answers[0]);
    return watched;
  };
  const watch: NodesPort["watch"] = async (_node, _secret, push) => {
    push({ index: 1, isFull: true, regionId: "", changed, removed: [] });
    return ok({ [Symbol.dispose]: () => undefined });
  };
  const [first, second, third] = [await connect(), await connect(), await connect()];
  expect([first.wire.refusal, second.wire.refusal]).toEqual([undefined, undefined]);
  expect(third.wire.refusal).toContain("too many messages that nodes have not read");
  first.stream.end(ok(undefined));
  expect((await connect()).wire.refusal).toBeUndefined();
});

/** A server to which agents connect with the same credentials. `renewals` grows whenever it renews the lease. */
function contested() {
  const [timers, renewals] = [new ManualTime(), [] as string[]];
  const nodes: Partial<NodesPort> = {
    watch: async () => ok({ [Symbol.dispose]: () => undefined }),
    renew: (nodeId) => renewals.push(nodeId),
  };
  const ports = { timers, random: new Prng(1), logger: new MemoryLogger() };
  const streams = new NodeStreams({ ...ports, nodes, region: "global" } as never);
  const connect = (agentId: string, watch = credentials): Wire => {
    const wire = new Wire();
    streams.accept(wire as unknown as ByteStream);
    wire.call(1, { watch, agentId });
    return wire;
  };
  const answerRequest = async (wire: Wire): Promise<void> => {
    const open = await until("the agent is asked", () => wire.answers.find((down) => down.open)?.open ?? undefined);
    const call = new Wire();
    streams.acceptCall(call as unknown as ByteStream);
    call.push(Buffer.from(encodeBinary(CallUp, empty(CallUp, { requestId: open.requestId }))));
  };
  return { timers, renewals, connect, answerRequest };
}

const answerTo = (wire: Wire) => until("the call is answered", () => wire.answers.find(({ callId }) => callId === 1));

test.each([
  ["first", "second"],
  ["", "second"],
  ["first", ""],
])("of two agents with the ids %j and %j that connect at once as one node, the second is refused", async (one, two) => {
  const { connect, answerRequest } = contested();
  const [first, second] = [connect(one), connect(two)];
  await answerRequest(first);
  expect(await answerTo(second)).toMatchObject({ failure: { code: "conflict" }, isNodeTaken: true });
  expect([(await answerTo(first)).failure, first.writableEnded]).toEqual([null, false]);
});

test.each(["same", ""])("an agent with the id %j replaces its own stream without waiting", async (agentId) => {
  const { connect } = contested();
  const [first, second] = [connect(agentId), connect(agentId)];
  expect((await answerTo(second)).failure).toBeNull();
  expect(first.refusal).toContain("same node ID");
});

test("a new agent gets the node after 3 s if the old one is silent, and the lease is renewed meanwhile", async () => {
  const { connect, timers, renewals } = contested();
  const [first, second] = [connect("first"), connect("second")];
  await until("the old agent is asked", () => first.answers.some(({ open }) => open));
  await timers.pass(2_999);
  expect([second.answers.length, renewals.length]).toEqual([0, 6]);
  await timers.pass(1);
  expect([(await answerTo(second)).failure, first.writableEnded]).toEqual([null, true]);
});

test("a new agent gets the node as soon as the connection of the old one breaks", async () => {
  const { connect } = contested();
  const [first, second] = [connect("first"), connect("second")];
  await until("the old agent is asked", () => first.answers.some(({ open }) => open));
  first.emit("cancelled");
  expect((await answerTo(second)).failure).toBeNull();
});

test("a caller with a wrong secret cannot keep a node from its agent", async () => {
  const { connect } = contested();
  connect("stranger", { ...credentials, secretId: new Secret("wrong") });
  expect((await answerTo(connect("real"))).failure).toBeNull();
});

test.each([
  [499, 2],
  [500, 1],
])("a server with %i nodes has given %i answers before the time for a group of heartbeats", async (count, answers) => {
  const timers = new ManualTime();
  const nodes: Partial<NodesPort> = {
    watch: async () => ok({ [Symbol.dispose]: () => undefined }),
    heartbeat: async () => ok({ heartbeatTtlMs: 1 }),
  };
  const streams = new NodeStreams({ nodes, region: "global", timers, random: new Prng(1) } as never);
  const wires = Array.from({ length: count }, () => new Wire());
  for (const [number, wire] of wires.entries()) {
    streams.accept(wire as unknown as ByteStream);
    wire.call(1, { watch: { ...credentials, nodeId: String(number) } });
  }
  await expect.poll(() => wires.every((wire) => wire.answers.length === 1)).toBe(true);
  const [first] = wires as [Wire];
  first.call(2, { heartbeat: { credentials, status: "ready" } });
  await timers.pass(99);
  expect(first.answers).toHaveLength(answers);
  await timers.pass(1);
  expect(first.answers[1]).toMatchObject({ callId: 2, lease: { heartbeatTtlMs: 1 } });
});

test.each<Partial<NodeUp>>([
  { reports: { credentials, reports: Array(40_000).fill(empty(AllocationReport, { clientStatus: "lost" })) } },
  {
    register: empty(Node, {
      nodeResources: empty(NodeResources, { processors: { topology: Array.from({ length: 40_000 }, () => ({})) } }),
    }),
  },
])("a message that would decode into too many objects ends the stream (%#)", async (up) => {
  const { wire } = serve({});
  wire.call(1, up);
  await expect.poll(() => wire.refusal).toMatch(/too many objects/);
});

test("a stream that is ended does not keep large messages that the node has not read", () => {
  const { wire, stream } = serve({});
  wire.isReading = false;
  stream.ask(empty(OpenRequest, { requestId: "x".repeat(100_000) }));
  stream.end(ok(undefined));
  expect(wire.destroyed).toBe(true);
});
