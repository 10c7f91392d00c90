import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { type Logger, ok, Prng, Secret } from "#core/base";
import { NODE_STREAM_VERSION, NodeDown, NodeUp, PushedAllocation } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { ManualTime } from "#test/clients";
import { sampleJob } from "#test/models";
import type { ByteStream } from "./byte-stream.ts";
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
  refusal: string | undefined;

  constructor() {
    super({ objectMode: true });
  }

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

function serve(nodes: Partial<NodesPort>): { readonly wire: Wire; readonly logged: string[]; stream: NodeStream } {
  const wire = new Wire();
  const logged: string[] = [];
  const logger: Logger = { log: (_, message) => void logged.push(message), child: () => logger };
  const options = { nodes: nodes as NodesPort, identities: {} as IdentitiesPort, region: "global", logger };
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

test("an agent whose stream is replaced is told that another agent has its node ID", async () => {
  const nodes: Partial<NodesPort> = { watch: async () => ok({ [Symbol.dispose]: () => undefined }) };
  const streams = new NodeStreams({ nodes, region: "global", timers: new ManualTime(), random: new Prng(1) } as never);
  const wires = [new Wire(), new Wire()];
  for (const wire of wires) {
    streams.accept(wire as unknown as ByteStream);
    wire.call(1, { watch: credentials });
    await expect.poll(() => wire.answers.length).toBe(1);
  }
  expect(wires.map(({ refusal }) => refusal)).toEqual([expect.stringContaining("same node ID"), undefined]);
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
