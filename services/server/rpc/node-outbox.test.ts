/** These tests connect a real link and a real node stream through a slow network whose buffers have no limit. */
import { Duplex } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { ok, Prng } from "#core/base";
import { PushedAllocation, type PushedChanges } from "#core/rpc";
import { empty } from "#core/schema";
import { type AllocationBatch, RpcLink } from "#client/link";
import { ManualTime, MemoryLogger } from "#test/clients";
import { sampleJob, sampleNode } from "#test/models";
import { UnsentMemory } from "./memory.ts";
import { NodeStream } from "./node-stream.ts";
import type { NodesPort } from "./ports.ts";

/** This is 256 kbit/s. */
const BYTES_PER_MS = 32;
const credentials = { nodeId: sampleNode(1).id, secretId: sampleNode(1).secretId };
const { signal } = new AbortController();
const nothing = { [Symbol.dispose]: () => undefined };

function batchOf(index: number, jobs: number, jobBytes: number, isFull = false): PushedChanges {
  const changed = Array.from({ length: jobs }, (_, at) => ({
    job: sampleJob({ id: `job-${at}`, meta: { text: "x".repeat(jobBytes) } }),
    allocation: empty(PushedAllocation, { id: `${at}`, group: "web", desiredStatus: "run", clientStatus: "pending" }),
  }));
  return { index, isFull, regionId: "", changed, removed: [] };
}

function endOfWire(send: (bytes: Buffer) => void): Duplex {
  const write = (bytes: Buffer, _encoding: string, done: () => void): void => {
    send(bytes);
    done();
  };
  return new Duplex({ objectMode: true, read: () => undefined, write });
}

class SlowNetwork {
  readonly clock = new ManualTime();
  readonly batches: AllocationBatch[] = [];
  readonly refusals: string[] = [];
  readonly link: RpcLink;
  connections = 0;
  isCut = false;
  push: (batch: PushedChanges) => void = () => undefined;
  #lists = 0;
  #busyUntilMs = 0;

  constructor(jobs: number, jobBytes: number) {
    const nodes: Partial<NodesPort> = {
      heartbeat: async () => ok({ heartbeatTtlMs: 10_000 }),
      report: async () => ok(undefined),
      watch: async (_node, _secret, push) => {
        this.push = push;
        push(batchOf(++this.#lists, jobs, jobBytes, true));
        return ok(nothing);
      },
    };
    const connect = (address: string) => ({ address, control: () => this.#connect(nodes), close() {} }) as never;
    const ports = { timers: this.clock, random: new Prng(1), logger: new MemoryLogger(), connect };
    this.link = new RpcLink({ ...ports, servers: ["a:1"], region: "global", requests: () => undefined });
    this.link.watchAllocations(credentials, (batch) => this.batches.push(batch));
    onTestFinished(() => this.link.close());
  }

  async pass(seconds: number): Promise<void> {
    for (let step = 0; step < 4 * seconds; step++) await this.clock.pass(250);
  }

  #connect(nodes: Partial<NodesPort>): Duplex {
    const { clock } = this;
    const near = endOfWire((bytes) => clock.after(1, () => far.push(bytes)));
    const far: Duplex = endOfWire((bytes) => {
      this.#busyUntilMs = Math.max(this.#busyUntilMs, clock.monotonicMs()) + Math.ceil(bytes.length / BYTES_PER_MS);
      clock.after(this.#busyUntilMs - clock.monotonicMs(), () => this.isCut || near.push(bytes));
    });
    const extras = { memory: { take: () => true, release() {} }, refuse: (text: string) => this.refusals.push(text) };
    const options = { nodes, region: "global", unsentMemory: new UnsentMemory() };
    new NodeStream(Object.assign(far, extras) as never, options as never, () => nothing).start();
    this.connections++;
    return Object.assign(near, { cancel() {} });
  }
}

async function expectPromptHeartbeats(network: SlowNetwork, count: number): Promise<void> {
  let answered = 0;
  for (let sent = 1; sent <= count; sent++) {
    void network.link.heartbeat({ ...credentials, status: "ready" }, signal).then(({ ok }) => (answered += Number(ok)));
    await network.pass(5);
    expect(answered).toBe(sent);
  }
}

test("a list that takes a minute arrives on the first connection, and heartbeats are answered meanwhile", async () => {
  const network = new SlowNetwork(2, 900_000);
  await expectPromptHeartbeats(network, 13);
  expect(network.batches[0]?.changed.map(({ job }) => job?.meta?.["text"]?.length)).toEqual([900_000, 900_000]);
  expect(network.connections).toBe(1);
});

test("many small batches keep their order, and do not hold up heartbeats", async () => {
  const network = new SlowNetwork(0, 0);
  await network.pass(1);
  for (let index = 2; index <= 200; index++) network.push(batchOf(index, 1, 4000));
  await expectPromptHeartbeats(network, 7);
  expect(network.batches.map(({ index }) => index)).toEqual(Array.from({ length: 200 }, (_, at) => at + 1));
});

test("a report is confirmed only after the list that is older than it", async () => {
  const network = new SlowNetwork(1, 600_000);
  await network.pass(1);
  const confirmed = network.link.updateAllocations([], signal).then((sent) => [sent.ok, network.batches.length]);
  await network.pass(25);
  expect(await confirmed).toEqual([true, 1]);
});

test("a new watch does not get the list that was already on its way", async () => {
  const [network, indexes] = [new SlowNetwork(1, 300_000), [] as number[]];
  await network.pass(1);
  network.link.watchAllocations(credentials, ({ index }) => indexes.push(index));
  await network.pass(25);
  expect([network.batches.map(({ index }) => index), indexes]).toEqual([[1], [2]]);
});

test("a node gives up a server that falls silent in the middle of a list", async () => {
  const network = new SlowNetwork(1, 900_000);
  await network.pass(15);
  network.isCut = true;
  await network.pass(12);
  expect(network.connections).toBe(2);
});

test("a list may have any size, but the batches that wait behind it have a limit", async () => {
  const network = new SlowNetwork(40, 1_000_000);
  await network.pass(1);
  const large = batchOf(2, 17, 1_000_000);
  network.push(large);
  network.push(large);
  expect(network.refusals).toEqual([]);
  network.push(large);
  expect(network.refusals).toEqual(["the node reads its messages too slowly"]);
});
