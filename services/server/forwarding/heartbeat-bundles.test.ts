import { Duplex, Writable } from "node:stream";
import { expect, test } from "vitest";
import { orThrow, Secret } from "#core/base";
import { NODE_STREAM_VERSION, NodeDown, NodeUp } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { type ByteStream, NodeStreams } from "#server/rpc";
import { ManualTime } from "#test/clients";
import { HeartbeatBundles } from "./heartbeat-bundles.ts";

function messageOf(up: Partial<NodeUp>): Buffer {
  return Buffer.from(encodeBinary(NodeUp, empty(NodeUp, { version: NODE_STREAM_VERSION, region: "global", ...up })));
}

function heartbeatOf(nodeId: string, callId: number, region = "global"): Buffer {
  const credentials = { nodeId, secretId: new Secret("s") };
  return messageOf({ callId, region, heartbeat: { credentials, status: "ready" } });
}

/** Returns a node that records the calls that were answered from a bundle, and those that went to its own relay. */
function relayedNode({ isReading = true } = {}) {
  const [answered, relayed]: [number[], number[]] = [[], []];
  const stream = new Writable({
    objectMode: true,
    write(bytes: Buffer, _encoding, done) {
      const { callId, lease } = orThrow(decodeBinary(NodeDown, bytes));
      expect(lease).toEqual({ heartbeatTtlMs: 10_000, known: null, isPending: false, servers: ["leader"] });
      answered.push(callId);
      if (isReading) done();
    },
  });
  const relay = (bytes: Buffer): void => void relayed.push(orThrow(decodeBinary(NodeUp, bytes)).callId);
  return { stream, relay, answered, relayed };
}

/** Connects a follower to a leader that knows only the node "ready". */
async function follower(leader: "answers" | "is silent" | "refuses" = "answers") {
  const timers = new ManualTime();
  const seen = { opened: 0, bundles: 0 };
  const nodes = { renew: (nodeId: string) => (nodeId === "ready" ? 10_000 : undefined) };
  const streams = new NodeStreams({ nodes, region: "global", servers: () => ["leader"] } as never);
  const endFor = (other: () => Duplex): Duplex =>
    new Duplex({
      objectMode: true,
      read: () => undefined,
      write(bytes, _encoding, done) {
        other().push(bytes);
        done();
      },
    });
  const open = (): Promise<Duplex | undefined> => {
    seen.opened++;
    const near: Duplex = endFor(() => far);
    const far = endFor(() => near).on("data", () => seen.bundles++);
    if (leader === "answers") streams.acceptHeartbeats(far as ByteStream);
    return Promise.resolve(leader === "refuses" ? undefined : near.pause());
  };
  const bundles = new HeartbeatBundles({ open, timers });
  expect(bundles.add(relayedNode(), heartbeatOf("ready", 1))).toBe(false);
  await timers.pass(0);
  return { bundles, timers, seen };
}

test("the leader answers the heartbeats of ready nodes in one message, and the others go to the nodes' relays", async () => {
  const { bundles, timers, seen } = await follower();
  const [first, unknown, foreign, last] = [relayedNode(), relayedNode(), relayedNode(), relayedNode()];
  bundles.add(first, heartbeatOf("ready", 1));
  bundles.add(unknown, heartbeatOf("unknown", 2));
  bundles.add(foreign, heartbeatOf("ready", 3, "other"));
  bundles.add(last, heartbeatOf("ready", 4));
  await timers.pass(100);
  expect([first, unknown, foreign, last]).toMatchObject([
    { answered: [1], relayed: [] },
    { answered: [], relayed: [2] },
    { answered: [], relayed: [3] },
    { answered: [4], relayed: [] },
  ]);
  expect(seen.bundles).toBe(1);
});

test("a bundle takes only heartbeats, one for each node that reads its answers, and at most 1,024", async () => {
  const { bundles, timers } = await follower();
  const node = relayedNode({ isReading: false });
  expect(bundles.add(node, messageOf({ watch: { nodeId: "ready", secretId: new Secret("s") } }))).toBe(false);
  expect(bundles.add(node, Buffer.from([255]))).toBe(false);
  expect([1, 2].map((callId) => bundles.add(node, heartbeatOf("ready", callId)))).toEqual([true, false]);
  await timers.pass(100);
  expect(bundles.add(node, heartbeatOf("ready", 3))).toBe(false);
  const added = Array.from({ length: 1100 }, () => bundles.add(relayedNode(), heartbeatOf("ready", 1)));
  expect(added.filter(Boolean)).toHaveLength(1024);
});

test("when the leader does not answer a bundle, its heartbeats and the waiting ones go to the nodes' relays", async () => {
  const { bundles, timers, seen } = await follower("is silent");
  const [early, late] = [relayedNode(), relayedNode()];
  bundles.add(early, heartbeatOf("ready", 1));
  await timers.pass(100);
  bundles.add(late, heartbeatOf("ready", 2));
  await timers.pass(1000);
  expect([early.relayed, late.relayed, seen.bundles]).toEqual([[1], [2], 1]);
  expect(bundles.add(early, heartbeatOf("ready", 3))).toBe(false);
  expect(seen.opened).toBe(2);
});

test("a leader that does not take bundles is asked again only after a pause", async () => {
  const { bundles, timers, seen } = await follower("refuses");
  for (const opened of [1, 2]) {
    expect(bundles.add(relayedNode(), heartbeatOf("ready", 1))).toBe(false);
    expect(seen.opened).toBe(opened);
    await timers.pass(5000);
  }
});
