import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Peers } from "#server/peers";
import { systemTimers } from "#cli/platform";
import { drover, type RegionServer, ServerRegion, until } from "#test/support";

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const config = `
server {
  raft_multiplier = 2
  raft_snapshot_threshold = 40
  raft_trailing_logs = 5
}
autopilot {
  server_stabilization_time = "0s"
  last_contact_threshold = "2s"
}
leave_on_interrupt = true`;

// The tests build on each other, because starting a region for each would take too long.
let region: ServerRegion;
beforeAll(async () => void (region = await ServerRegion.start({ config })));
afterAll(() => region.close());

function write(name: string, items: object = { name }): Promise<unknown> {
  return until(`the write of ${name}`, async () =>
    (await region.leader()).agent.call(`/v1/var/${name}`, { Items: items }).catch(() => undefined),
  );
}

function untilReplicated({ agent }: RegionServer, name: string): Promise<unknown> {
  return until(
    `a copy of ${name}`,
    async () => (await agent.call<unknown[]>(`/v1/vars?stale&prefix=${name}`).catch(() => []))[0],
  );
}

function untilRunningServersVote(): Promise<unknown> {
  const wanted = region.running.map(({ id }) => id).sort();
  return until("healthy voters", async () => {
    const { agent } = await region.leader();
    const health = await agent.call<{ Voters: string[] }>("/v1/operator/autopilot/health").catch(() => undefined);
    return health?.Voters.join() === wanted.join();
  });
}

async function follower(): Promise<RegionServer> {
  return (await region.followers())[0] as RegionServer;
}

async function askAs(key: string | undefined, { rpcAddress }: RegionServer): Promise<string> {
  const identity = { id: "stranger", address: "127.0.0.1:9", region: "global" };
  const keys = key ? [Buffer.from(key, "base64")] : [];
  const peers = new Peers({
    identity,
    clusterId: () => "",
    acceptsPeers: true,
    keys: () => keys,
    timers: systemTimers,
  });
  const answer = await peers.call(rpcAddress, "report", {});
  peers.close();
  return answer.ok ? "accepted" : answer.failure.message;
}

test("three servers elect a leader, replicate a write, and list each other", async () => {
  await write("first");
  await Promise.all(region.servers.map((server) => untilReplicated(server, "first")));
  const { out } = await drover(["server", "members"], region.folder, (await follower()).address);
  expect(out.match(/ alive /g)).toHaveLength(3);
});

test("only a caller with the gossip key may speak to a server", async () => {
  const server = await follower();
  expect(await askAs(region.gossipKey, server)).toBe("accepted");
  expect(await askAs(undefined, server)).toMatch("do not share a gossip key");
  expect(await askAs(randomBytes(32).toString("base64"), server)).toMatch("do not share a gossip key");
});

test("a single server accepts no peers, and servers without the gossip key cannot join", async () => {
  const { gossipAddress } = await follower();
  const [single, keyless, unprotected] = [await region.add(), await region.add(), await region.add()];
  single.config = [];
  keyless.config = [`server { start_join = ["${gossipAddress}"] }`];
  unprotected.config = ["acl { enabled = true }\nserver { bootstrap_expect = 3 }"];
  await Promise.all([
    single.start(),
    expect(keyless.start()).rejects.toThrow("the same server.encrypt"),
    expect(unprotected.start()).rejects.toThrow("access control is on, but without server.encrypt or TLS"),
  ]);
  const answer = await askAs(undefined, single);
  await single.kill();
  expect(answer).toMatch("does not accept other servers");
});

test("the leader repairs the damaged log of a follower", async () => {
  const server = await follower();
  await write("damaged-entry");
  await write("later");
  await untilReplicated(server, "later");
  await server.kill();
  const folder = join(server.dataDir, "server/raft");
  const path = join(folder, readdirSync(folder).sort()[0] ?? "");
  const bytes = readFileSync(path);
  bytes.write("X", bytes.indexOf("damaged-entry"));
  writeFileSync(path, bytes);
  await server.start();
  expect(server.agent.output).toMatch("does not vote until a leader has repaired it");
  await untilReplicated(server, "damaged-entry");
  await untilRunningServersVote();
});

test("a server that lost its log gets a new id and a snapshot of several chunks, and can lead", async () => {
  const server = await follower();
  const oldId = server.id;
  await server.kill();
  await Promise.all(Array.from({ length: 50 }, (_, number) => write(`large-${number}`, { text: "x".repeat(30_000) })));
  rmSync(join(server.dataDir, "server/raft"), { recursive: true });
  await server.start();
  expect(server.id).not.toBe(oldId);
  await untilRunningServersVote();
  expect(server.agent.output).toMatch("a snapshot from the leader was installed");
  await (await region.leader()).agent.call(`/v1/operator/raft/transfer-leadership?id=${server.id}`, {});
  expect((await region.leader()).name).toBe(server.name);
  await untilReplicated(server, "first");
});

test("a leader replaces its damaged snapshot when a follower needs it", async () => {
  const [leader, server] = [await region.leader(), await follower()];
  await server.kill();
  const folder = join(leader.dataDir, "server/snapshots");
  for (const file of readdirSync(folder).filter((name) => name.endsWith(".snap")))
    writeFileSync(join(folder, file), "damage", { flag: "r+" });
  rmSync(join(server.dataDir, "server/raft"), { recursive: true });
  await server.start();
  await untilReplicated(server, "first");
  await untilRunningServersVote();
});

test("the gossip key is replaced on all servers", async () => {
  const { agent } = await region.leader();
  const key = randomBytes(32).toString("base64");
  await expect(agent.call("/v1/agent/keyring/use", { Key: key })).rejects.toThrow("3/3 nodes");
  await agent.call("/v1/agent/keyring/install", { Key: key });
  await agent.call("/v1/agent/keyring/use", { Key: key });
  await agent.call("/v1/agent/keyring/remove", { Key: region.gossipKey });
  expect(await agent.call("/v1/agent/keyring/list")).toEqual({ Keys: { [key]: 3 }, Messages: {}, NumNodes: 3 });
  expect(await askAs(region.gossipKey, await follower())).toMatch("do not share a gossip key");
});

test("a leader leaves the quorum and comes back, and force-leave removes a dead server", async () => {
  const server = await region.leader();
  await server.stop();
  await untilRunningServersVote();
  await server.start();
  await untilRunningServersVote();
  await server.kill();
  const { address } = await region.leader();
  const mistaken = await drover(["server", "force-leave", server.name], region.folder, address);
  expect(mistaken.out).toContain("knows no member");
  await drover(["server", "force-leave", "-prune", `${server.name}.global`], region.folder, address);
  await untilRunningServersVote();
});

test("the last survivor continues with peers.json, and keeps a lost server out", async () => {
  const [survivor, lost] = region.running as [RegionServer, RegionServer];
  await Promise.all([survivor.kill(), lost.kill()]);
  await survivor.start();
  const listed = await drover(["operator", "raft", "list-peers", "-stale"], region.folder, survivor.address);
  expect(listed.out).toContain(lost.rpcAddress);
  await survivor.kill();
  const peers = [{ id: survivor.id, address: survivor.rpcAddress }];
  writeFileSync(join(survivor.dataDir, "server/raft/peers.json"), JSON.stringify(peers));
  await survivor.start();
  await write("recovered");
  await untilReplicated(survivor, "first");
  await lost.start();
  await until("the refusal", () => survivor.agent.output.includes("belongs to another cluster"));
  expect(await survivor.agent.call("/v1/status/peers")).toEqual([survivor.rpcAddress]);
});
