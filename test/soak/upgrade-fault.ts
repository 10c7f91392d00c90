import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "#core/base";
import {
  hashOfServer,
  type RegionServer,
  restoreSnapshot,
  saveSnapshot,
  scriptJob,
  ServerRegion,
  until,
} from "#test/support";
import type { Fault } from "./fault.ts";
import { buildCommit, lastRelease } from "./released-build.ts";

/**
 * The log is kept short, so that a restarted server catches up from a snapshot. The old and the new version thus have
 * to read each other's snapshots.
 */
const config = "server {\n raft_snapshot_threshold = 20\n raft_trailing_logs = 5\n}";
const WRITES_PER_STEP = 20;
const WRITE_PAUSE_MS = 10;

export const rollingUpgrade: Fault = {
  name: "upgrade",
  what: "three servers of the last release are upgraded one by one while they accept writes",
  async run({ folder, random, afterwards }) {
    const commit = await lastRelease();
    const region = await ServerRegion.start({
      config,
      folder,
      program: await buildCommit(commit, join(folder, "old")),
    });
    afterwards(() => Promise.all(region.servers.map((server) => server.kill())));
    const writer = new RepeatingWriter(region, random);
    afterwards(() => writer.stop());
    await writer.progress();
    const savedCount = writer.count;
    const archive = await saveSnapshot((await region.leader()).address);
    await upgradeAll(region, writer, random);
    await writer.stop();
    await checkState(region, writer.count);
    await repeat("the restore", async () => restoreSnapshot((await region.leader()).address, archive));
    await checkState(region, savedCount);
    process.stdout.write(`upgrade: from ${commit}, ${writer.count} variables and as many jobs kept\n`);
  },
};

async function upgradeAll(region: ServerRegion, writer: RepeatingWriter, random: Prng): Promise<void> {
  const old = [...region.servers];
  while (old.length > 0) {
    const [server] = old.splice(random.below(old.length), 1) as [RegionServer];
    await server.stop();
    await writer.progress();
    server.program = undefined;
    await server.start();
    for (const { agent, id } of [...old.slice(0, 1), server]) {
      await repeat("the change of leader", () => agent.call(`/v1/operator/raft/transfer-leadership?id=${id}`, {}));
      await writer.progress();
    }
    assert.equal(region.running.length, 3, "a server has stopped by itself");
  }
}

async function checkState({ servers }: ServerRegion, count: number): Promise<void> {
  await repeat("equal states", async () => {
    const hashes = await Promise.all(servers.map(({ address }) => hashOfServer(address)));
    assert.equal(new Set(hashes).size, 1, `the servers have the hashes ${hashes.join(", ")}`);
  });
  for (let number = 0; number < count; number++) {
    const { agent } = servers[number % servers.length] as RegionServer;
    const { Items } = await agent.call<{ Items: unknown }>(`/v1/var/load-${number}?stale`);
    assert.deepEqual(Items, { name: `load-${number}` });
    await agent.call(`/v1/job/load-${number}?stale`);
  }
}

/** Repeats a request as a client would. If it never succeeds, the error contains the last reason. */
async function repeat(what: string, attempt: () => Promise<unknown>): Promise<void> {
  let reason: unknown;
  const note = (error: unknown): undefined => void (reason = error);
  await until(what, () => attempt().then(() => true, note)).catch(() => assert.fail(`${what}: ${String(reason)}`));
}

/** Writes numbered variables and jobs through random servers, and repeats each write until it succeeds. */
class RepeatingWriter {
  count = 0;
  readonly #writing: Promise<void>;
  #isStopped = false;

  constructor(region: ServerRegion, random: Prng) {
    this.#writing = this.#keepWriting(() => region.servers[random.below(region.servers.length)] as RegionServer);
    // Prevent an unhandled rejection. `progress` and `stop` report the failure.
    this.#writing.catch(() => undefined);
  }

  async progress(): Promise<void> {
    const wanted = this.count + WRITES_PER_STEP;
    await Promise.race([this.#writing, until("more writes", () => this.count >= wanted)]);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#writing;
  }

  async #keepWriting(choose: () => RegionServer): Promise<void> {
    for (; !this.#isStopped; this.count++) {
      const name = `load-${this.count}`;
      await Promise.all([
        repeat(`variable ${name}`, () => choose().agent.call(`/v1/var/${name}`, { Items: { name } })),
        repeat(`job ${name}`, () => choose().agent.call("/v1/jobs", scriptJob(name, "true"))),
      ]);
      await sleep(WRITE_PAUSE_MS);
    }
  }
}
