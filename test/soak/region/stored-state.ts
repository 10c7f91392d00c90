import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Logger, orThrow } from "#core/base";
import { stateHash, StateMachine } from "#core/fsm";
import { collectLog, type LogIdentity } from "#core/log";
import { restoreNewest } from "#server/consensus";
import { RealDisk } from "#server/log";
import { SnapshotFolder } from "#server/snapshot";
import { systemClock } from "#cli/platform";
import { type RegionServer, until } from "#test/support";
import { readJson } from "./requests.ts";

/**
 * Discards the messages of `restoreNewest`, which falls back to the older snapshot if a trial has damaged the newest.
 */
const silent: Logger = { log: () => undefined, child: () => silent };

export async function raftFigure(server: RegionServer, name: "applied_index" | "term"): Promise<number> {
  const self = await readJson<{ stats: { raft: Record<string, string> } }>(server, "/v1/agent/self");
  return Number(self.stats.raft[name]);
}

/** Kills the servers, and compares the states that their disks contain. */
export async function checkEqualStates(servers: readonly RegionServer[]): Promise<void> {
  const index = await until("the same applied index on all servers", async () => {
    const indexes = await Promise.all(servers.map((server) => raftFigure(server, "applied_index")));
    return new Set(indexes).size === 1 && indexes[0];
  });
  await Promise.all(servers.map((server) => server.kill()));
  const hashes = servers.map((server) => hashOnDisk(server, index));
  assert.equal(new Set(hashes).size, 1, `the states at entry ${index} have the hashes ${hashes.join(", ")}`);
}

export function readStored({ dataDir }: RegionServer) {
  const { store, snapshot } = restoreNewest(new SnapshotFolder(join(dataDir, "server/snapshots"), systemClock), silent);
  const identity = JSON.parse(readFileSync(join(dataDir, "server/identity.json"), "utf8")) as LogIdentity;
  const [disk, snapshotIndex] = [new RealDisk(join(dataDir, "server/raft")), snapshot?.index ?? 0];
  const log = collectLog(disk, identity, snapshotIndex);
  disk.close();
  return { store, snapshotIndex, ...orThrow(log) };
}

function hashOnDisk(server: RegionServer, lastIndex: number): number {
  const { store, snapshotIndex, entries } = readStored(server);
  const machine = new StateMachine(store);
  for (const { index, kind, data } of entries)
    if (kind === "command" && index > snapshotIndex && index <= lastIndex) machine.apply(index, data);
  return stateHash(machine.store);
}
