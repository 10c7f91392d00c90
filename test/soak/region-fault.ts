import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Logger, orThrow } from "#core/base";
import { stateHash, StateMachine } from "#core/fsm";
import { collectLog, type LogIdentity } from "#core/log";
import { restoreNewest } from "#server/consensus";
import { RealDisk } from "#server/log";
import { SnapshotFolder } from "#server/snapshot";
import { systemClock } from "#cli/platform";
import { type RegionServer, ServerRegion, until } from "#test/support";
import type { Fault } from "./fault.ts";
import { RegionLoad } from "./region-load.ts";

/** With such a short log, a server that was away often needs a snapshot. */
const config = "server {\n raft_snapshot_threshold = 100\n raft_trailing_logs = 10\n}";
const PAUSE_LONGEST_MS = 1500;
const logger: Logger = { log: (_, message) => assert.fail(message), child: () => logger };

export const failingServers: Fault = {
  name: "region",
  what: "the three servers of a region are killed and paused while they accept writes",
  async run({ folder, random, kills, afterwards }) {
    const region = await ServerRegion.start({ config, folder });
    afterwards(() => Promise.all(region.servers.map((server) => server.kill())));
    const load = new RegionLoad(region, random);
    afterwards(() => load.stop());
    const choose = async (isLeader: boolean): Promise<RegionServer> =>
      isLeader ? region.leader() : (region.servers[random.below(3)] as RegionServer);
    const gapsMs: number[] = [];
    let answeredReads = 0;
    for (let round = 0; round < kills; round++) {
      const isLeader = round % 2 === 0;
      await load.nextWrite();
      const gapMs = await killAndRestart(await choose(isLeader), load);
      if (isLeader) gapsMs.push(Math.round(gapMs));
      await region.leader();
      answeredReads += await pauseAndRead(await choose(!isLeader), load, 100 + random.below(PAUSE_LONGEST_MS));
      assert.equal(region.running.length, 3, "a server has stopped by itself");
    }
    await load.stop();
    await load.checkNothingIsLost(await region.leader());
    await checkEqualStates(region);
    assert.ok(answeredReads > 0, "no read was answered after a pause");
    gapsMs.sort((left, right) => left - right);
    process.stdout.write(
      `region: ${kills} kills, ${kills} pauses, ${load.acknowledged.length} writes kept, ${answeredReads} current reads; ` +
        `next write after ${gapsMs.length} kills of the leader: median ${gapsMs[gapsMs.length >> 1]} ms, worst ${gapsMs.at(-1)} ms\n`,
    );
  },
};

/** Returns the time from the kill to the next successful write. */
async function killAndRestart(server: RegionServer, load: RegionLoad): Promise<number> {
  const killedMs = performance.now();
  await server.kill();
  const { answeredMs } = await load.nextWrite();
  await server.start();
  return answeredMs - killedMs;
}

/** Asks a paused server for a write that it has missed. It may fail to answer, but must not deny the write. */
async function pauseAndRead(server: RegionServer, load: RegionLoad, pauseMs: number): Promise<number> {
  load.avoided = server;
  server.agent.signal("SIGSTOP");
  const { path } = await load.nextWrite();
  const reads = ["", "?consistent"].map((query) =>
    fetch(`${server.address}/v1/var/${path}${query}`).catch(() => undefined),
  );
  await sleep(pauseMs);
  server.agent.signal("SIGCONT");
  load.avoided = undefined;
  const statuses = (await Promise.all(reads)).map((answer) => answer?.status);
  assert.ok(!statuses.includes(404), `${server.name} gave a stale answer about ${path}`);
  return statuses.filter((status) => status === 200).length;
}

async function checkEqualStates({ servers }: ServerRegion): Promise<void> {
  const index = await until("the same applied index on all servers", async () => {
    const indexes = await Promise.all(servers.map(appliedIndex));
    return new Set(indexes).size === 1 && indexes[0];
  });
  await Promise.all(servers.map((server) => server.kill()));
  const hashes = servers.map((server) => hashOnDisk(server, index));
  assert.equal(new Set(hashes).size, 1, `the states at entry ${index} have the hashes ${hashes.join(", ")}`);
}

async function appliedIndex({ agent }: RegionServer): Promise<number> {
  const self = await agent.call<{ stats: { raft: { applied_index: string } } }>("/v1/agent/self");
  return Number(self.stats.raft.applied_index);
}

function hashOnDisk({ dataDir }: RegionServer, lastIndex: number): number {
  const { store, snapshot } = restoreNewest(new SnapshotFolder(join(dataDir, "server/snapshots"), systemClock), logger);
  const identity = JSON.parse(readFileSync(join(dataDir, "server/identity.json"), "utf8")) as LogIdentity;
  const [disk, machine, after] = [
    new RealDisk(join(dataDir, "server/raft")),
    new StateMachine(store),
    snapshot?.index ?? 0,
  ];
  for (const { index, kind, data } of orThrow(collectLog(disk, identity, after)).entries)
    if (kind === "command" && index > after && index <= lastIndex) machine.apply(index, data);
  disk.close();
  return stateHash(store);
}
