import { randomBytes } from "node:crypto";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { type RegionServer, ServerRegion, until } from "#test/support";

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

let region: ServerRegion;
beforeAll(async () => void (region = await ServerRegion.start({ config: "server { raft_multiplier = 4 }" })));
afterAll(() => region.close());

/** Prepares a server with another name and other ports, as if somebody had cloned the machine. */
async function copyOf(original: RegionServer): Promise<RegionServer> {
  const copy = await region.add();
  original.agent.signal("SIGSTOP");
  cpSync(join(original.dataDir, "server"), join(copy.dataDir, "server"), { recursive: true });
  original.agent.signal("SIGCONT");
  onTestFinished(() => copy.kill());
  return copy;
}

function peersOf({ agent }: RegionServer): Promise<string[]> {
  return agent.call("/v1/status/peers");
}

test("a copy of a running server does not start", async () => {
  const leader = await region.leader();
  await expect((await copyOf(leader)).start()).rejects.toThrow(`runs at ${leader.rpcAddress} with the same id`);
});

test("a recovered copy of the leader gets neither the requests nor the new gossip keys of the region", async () => {
  const servers = region.running;
  const copy = await copyOf(await region.leader());
  const peers = [{ id: copy.id, address: copy.rpcAddress }];
  writeFileSync(join(copy.dataDir, "server/raft/peers.json"), JSON.stringify(peers));
  await copy.start();
  await until("the refusal of the copy", async () => {
    expect((await Promise.all(servers.map(peersOf))).flat()).not.toContain(copy.rpcAddress);
    return (await region.leader(servers)).agent.output.includes("belongs to another cluster");
  });
  const { agent } = await region.leader(servers);
  const installed = await agent.call("/v1/agent/keyring/install", { Key: randomBytes(32).toString("base64") });
  expect(installed).toMatchObject({ NumNodes: 3 });
});

test("a server moves to another address, and its old data directory then does not start", async () => {
  const [old] = (await region.followers()) as [RegionServer];
  await old.kill();
  const moved = await copyOf(old);
  await moved.start();
  await until("the new address", async () =>
    (await Promise.all(region.running.map(peersOf))).every((peers) => peers.includes(moved.rpcAddress)),
  );
  await expect(old.start()).rejects.toThrow(`runs at ${moved.rpcAddress} with the same id`);
});
