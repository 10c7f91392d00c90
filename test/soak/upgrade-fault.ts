import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Prng } from "#core/base";
import type { UpgradePlan } from "#core/upgrade";
import { identify } from "#client/process";
import {
  type AllocRow,
  drover,
  eventLines,
  hashOfServer,
  nextAgent,
  RegionClient,
  type RegionServer,
  restoreSnapshot,
  saveSnapshot,
  scriptJob,
  ServerRegion,
  until,
  writeNewEntryType,
  writeUntilSnapshot,
} from "#test/support";
import type { Fault } from "./fault.ts";
import { buildCommit, lastRelease } from "./released-build.ts";
import { UpgradeLoad } from "./upgrade-load.ts";

/**
 * The log is kept short, so that a restarted server catches up from a snapshot. The old and the new version thus have
 * to read each other's snapshots. The threshold keeps servers healthy on a busy machine.
 */
const config = `server {
  raft_snapshot_threshold = 20
  raft_trailing_logs = 5
}
autopilot { last_contact_threshold = "2s" }`;

interface Stage {
  readonly region: ServerRegion;
  readonly clients: readonly RegionClient[];
  readonly load: UpgradeLoad;
  readonly random: Prng;
}

export const rollingUpgrade: Fault = {
  name: "upgrade",
  what: "three servers and two clients of the last release are upgraded and go back under load, and no task restarts",
  async run({ folder, random, afterwards }) {
    const commit = await lastRelease();
    const old = await buildCommit(commit, join(folder, "old"));
    const region = await ServerRegion.start({ config, folder, program: old });
    afterwards(() => Promise.all(region.servers.map((server) => server.kill())));
    const clients = ["client-1", "client-2"].map((name) => new RegionClient(name, region));
    await Promise.all(clients.map((client) => restart(client, old)));
    await runTasks(region, "before");
    const load = new UpgradeLoad(region, random);
    afterwards(() => load.stop());
    await load.progress();
    const saved = { names: [...load.names], archive: await saveSnapshot((await region.leader()).address) };
    await upgradeAndGoBack({ region, clients, load, random }, old);
    await load.stop();
    await checkTasks(region);
    await checkState(region, load.names);
    await Promise.all(clients.map((client) => client.stop()));
    await checkPointOfNoReturn(region, old, saved);
    process.stdout.write(`upgrade: from ${commit} and back, ${load.requests} requests, ${load.retries} retried once\n`);
  },
};

async function upgradeAndGoBack(stage: Stage, old: string): Promise<void> {
  const { region, clients } = stage;
  await checkPlan(region, "upgradable");
  await rollServers(stage, undefined);
  for (const client of clients) await restart(client, undefined);
  await runTasks(region, "upgraded");
  await checkPlan(region, "current");
  for (const client of clients) await restart(client, old);
  await rollServers(stage, old);
  await runTasks(region, "back");
  await checkPlan(region, "upgradable");
}

async function restart(agent: RegionClient | RegionServer, program: string | undefined): Promise<void> {
  await agent.stop();
  agent.program = program;
  await agent.start();
}

/** Restarts the servers in a random order. After each one, both versions take a turn as the leader. */
async function rollServers({ region, load, random }: Stage, program: string | undefined): Promise<void> {
  const waiting = [...region.servers];
  while (waiting.length > 0) {
    const [server] = waiting.splice(random.below(waiting.length), 1) as [RegionServer];
    load.outOfService = server;
    await load.progress();
    await server.stop();
    await load.progress();
    await restart(server, program);
    await repeat("a healthy region", () => server.agent.call("/v1/operator/autopilot/health"));
    load.outOfService = undefined;
    await load.progress();
    for (const { agent, id } of [server, ...waiting.slice(0, 1)]) {
      await repeat("the change of leader", () => agent.call(`/v1/operator/raft/transfer-leadership?id=${id}`, {}));
      await load.progress();
    }
    assert.equal(region.running.length, 3, "a server has stopped by itself");
  }
}

/** Runs the check of this checkout, whichever version the agents have. */
function checkPlan(region: ServerRegion, verdict: string): Promise<void> {
  return repeat("the upgrade check", async () => {
    const { code, out } = await drover(
      ["operator", "upgrade", "check", "-json"],
      region.folder,
      region.servers[0]?.address,
    );
    assert.equal(code, 0, out);
    const [plan] = (JSON.parse(out) as UpgradePlan).Regions;
    assert.equal(plan?.CanGoBack, true, "an entry of a new type was written although no new feature was used");
    assert.deepEqual(
      [...plan.Servers, ...plan.Clients].map(({ Verdict }) => Verdict),
      Array(5).fill(verdict),
    );
  });
}

/** Runs a task on each client. Each start of a task adds its process id to the file `starts`. */
async function runTasks(region: ServerRegion, job: string): Promise<void> {
  const script = `echo $$ >>${join(region.folder, "starts")}; while :; do sleep 1; done`;
  const { agent } = await region.leader();
  await agent.call("/v1/jobs", scriptJob(job, script, { type: "system" }));
  await until(`the tasks of ${job}`, async () => {
    const allocations = await agent.call<AllocRow[]>(`/v1/job/${job}/allocations`);
    return allocations.filter(({ ClientStatus }) => ClientStatus === "running").length === 2;
  });
}

async function checkTasks(region: ServerRegion): Promise<void> {
  const allocations = await (await region.leader()).agent.call<AllocRow[]>("/v1/allocations");
  const events = allocations.flatMap((allocation) => eventLines(allocation)).join("\n");
  assert.deepEqual(
    allocations.map(({ ClientStatus }) => ClientStatus),
    Array(6).fill("running"),
    events,
  );
  const pids = readFileSync(join(region.folder, "starts"), "utf8").trim().split("\n");
  assert.equal(pids.length, 6, `a task has restarted:\n${events}`);
  for (const pid of pids) assert.ok(identify(Number(pid)), `the process ${pid} of a task has ended`);
}

/**
 * Upgrades to an agent with a new type of entry, and restores a snapshot of the old version there. Once that type has
 * been written, the old version must refuse the data and leave it usable.
 */
async function checkPointOfNoReturn(
  region: ServerRegion,
  old: string,
  saved: { readonly names: readonly string[]; readonly archive: Buffer },
): Promise<void> {
  await Promise.all(region.servers.map((server) => restart(server, nextAgent)));
  const [server] = (await region.followers()) as [RegionServer];
  await repeat("the restore", () => restoreSnapshot(server.address, saved.archive));
  await checkState(region, saved.names);
  await writeNewEntryType(server.agent);
  await writeUntilSnapshot(server.agent);
  await assert.rejects(restart(server, old), /does not know section 180\nhint: start a newer version/);
  await restart(server, nextAgent);
  await repeat("a healthy region", () => server.agent.call("/v1/operator/autopilot/health"));
  await server.agent.call(`/v1/var/${saved.names[0]}?stale`);
}

async function checkState({ servers }: ServerRegion, names: readonly string[]): Promise<void> {
  await repeat("equal states", async () => {
    const hashes = await Promise.all(servers.map(({ address }) => hashOfServer(address)));
    assert.equal(new Set(hashes).size, 1, `the servers have the hashes ${hashes.join(", ")}`);
  });
  for (const [position, name] of names.entries()) {
    const { agent } = servers[position % servers.length] as RegionServer;
    assert.deepEqual((await agent.call<{ Items: unknown }>(`/v1/var/${name}?stale`)).Items, { name });
    await agent.call(`/v1/job/${name}?stale`);
  }
}

/** Repeats a step of the operator. If it never succeeds, the error contains the last reason. */
async function repeat(what: string, attempt: () => Promise<unknown>): Promise<void> {
  let reason: unknown;
  const note = (error: unknown): undefined => void (reason = error);
  await until(what, () => attempt().then(() => true, note)).catch(() => assert.fail(`${what}: ${String(reason)}`));
}
