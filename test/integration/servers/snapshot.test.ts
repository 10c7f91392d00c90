import { randomBytes } from "node:crypto";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  drover,
  hashOfServer,
  hashOfSnapshot,
  type RegionServer,
  restoreSnapshot,
  saveSnapshot,
  ServerRegion,
  until,
} from "#test/support";

interface Variable {
  readonly Items: { readonly value: string };
  readonly ModifyIndex: number;
}

/**
 * Makes the servers write snapshots of their own in the middle of a restore. On a busy disk, so many syncs would cause
 * an election with the default timeout.
 */
const FREQUENT_SNAPSHOTS = `server {
  raft_snapshot_threshold = 3
  raft_trailing_logs      = 1
  raft_multiplier         = 2
}`;
const WITH_CLIENT = `client { enabled = true }
  server { min_heartbeat_ttl = "1s" }
  plugin "raw_exec" {
    config { enabled = true }
  }`;

let region: ServerRegion;
let fresh: ServerRegion;
let follower: RegionServer;
let single: RegionServer;
let archive: Buffer;
let saved: Variable;

const read = ({ agent }: RegionServer, path: string): Promise<Variable> => agent.call(`/v1/var/${path}`);
const write = ({ agent }: RegionServer, path: string, value: string): Promise<Variable> =>
  agent.call(`/v1/var/${path}`, { Items: { value } });

async function expectStateEverywhere(hash: number): Promise<void> {
  for (const { name, address } of region.running)
    await until(`the state of ${name}`, async () => (await hashOfServer(address).catch(() => 0)) === hash);
}

beforeAll(async () => {
  region = await ServerRegion.start({ config: FREQUENT_SNAPSHOTS });
  fresh = await ServerRegion.start({ count: 1, config: WITH_CLIENT });
  [follower] = (await region.followers()) as [RegionServer];
  single = await fresh.leader();
  for (let count = 0; count < 40; count++) await write(follower, `large/${count}`, randomBytes(20_000).toString("hex"));
  saved = await write(follower, "app", "saved");
  archive = await saveSnapshot(follower.address);
});

afterAll(async () => {
  await region?.close();
  await fresh?.close();
});

describe("a region of three servers", () => {
  test("refuses damaged archives and keeps its state", async () => {
    await write(follower, "app", "later");
    const changed = gunzipSync(archive);
    changed.writeUInt8(changed.readUInt8(100_000) ^ 1, 100_000);
    await expect(restoreSnapshot(follower.address, gzipSync(changed))).rejects.toThrow("checksums do not match");
    await expect(restoreSnapshot(follower.address, archive.subarray(0, 500_000))).rejects.toThrow("unexpected end");
    await expect(restoreSnapshot(follower.address, randomBytes(500_000))).rejects.toThrow("gzip: invalid header");
    expect((await read(follower, "app")).Items.value).toBe("later");
  });

  test("restores on all servers, including one that is down, and wakes blocking queries", async () => {
    const absent = (await region.followers()).find((server) => server !== follower) as RegionServer;
    const { ModifyIndex: index } = await write(follower, "app", "later");
    await absent.kill();
    const waiting = read(follower, `app?stale&index=${index}`);
    await restoreSnapshot(follower.address, archive);
    expect(await waiting).toEqual(saved);
    await absent.start();
    await expectStateEverywhere(await hashOfSnapshot(archive));
  });

  test("leaves locks with their holders, but restores the items", async () => {
    const acquire = (path: string) =>
      follower.agent.call<{ Lock: object }>(`/v1/var/${path}?lock-acquire`, { Lock: { TTL: "1h" } });
    await write(follower, "app", "later");
    const held = { app: await acquire("app"), unsaved: await acquire("unsaved") };
    await restoreSnapshot(follower.address, archive);
    expect((await read(follower, "app")).Items.value).toBe("saved");
    for (const [path, { Lock }] of Object.entries(held)) {
      await expect(acquire(path)).rejects.toThrow("409");
      await follower.agent.call(`/v1/var/${path}?lock-renew`, { Lock });
      await follower.agent.call(`/v1/var/${path}?lock-release`, { Lock });
    }
    await restoreSnapshot(follower.address, archive);
  });
});

describe("a new region", () => {
  const runningOf = async (job: string): Promise<string[]> =>
    (await single.agent.call<{ ID: string; ClientStatus: string }[]>(`/v1/job/${job}/allocations`))
      .filter(({ ClientStatus }) => ClientStatus === "running")
      .map(({ ID }) => ID);

  async function stop(job: string): Promise<void> {
    await single.agent.call(`/v1/job/${job}`, undefined, "DELETE");
    await until("the end of the task", async () => (await runningOf(job)).length === 0);
  }

  test("asks for the wrapping key, and can be forced to continue without the variables", async () => {
    await expect(restoreSnapshot(single.address, archive)).rejects.toThrow(/keystore.*is missing.*copy that file/);
    await restoreSnapshot(single.address, archive, "?force=true");
    await expect(read(single, "app")).rejects.toThrow("is missing");
    await single.agent.call("/v1/operator/keyring/rotate", {});
    expect((await write(single, "app", "again")).Items.value).toBe("again");
  });

  test("reads the variables once it has the wrapping key", async () => {
    cpSync(join(follower.dataDir, "server/keystore"), join(single.dataDir, "server/keystore"), { recursive: true });
    const run = (...args: string[]) => drover(["operator", "snapshot", ...args, "backup.snap"], fresh.folder);
    expect((await run("save", "-address", follower.address)).code).toBe(0);
    expect((await run("inspect")).out).toContain((await hashOfSnapshot(archive)).toString(16));
    expect(await run("restore", "-address", single.address)).toEqual({ code: 0, out: "Snapshot Restored\n" });
    expect(await read(single, "app")).toEqual(saved);
  });

  test("schedules on its own node, and restarts a service that was stopped after the snapshot", async () => {
    const task = { Name: "sleep", Driver: "raw_exec", Config: { command: "sleep", args: ["120"] } };
    const group = { Name: "web", Update: { MaxParallel: 0 }, Tasks: [task] };
    await single.agent.call("/v1/jobs", { Job: { ID: "web", TaskGroups: [group] } });
    const first = await until("the task", async () => (await runningOf("web"))[0]);
    const withService = await saveSnapshot(single.address);
    await stop("web");
    await restoreSnapshot(single.address, withService);
    await until("a replacement", async () => (await runningOf("web")).some((id) => id !== first));
    await stop("web");
  });

  test("gives new writes higher indexes than the snapshot has, and keeps them after a crash", async () => {
    const written = await write(single, "new", "value");
    expect(written.ModifyIndex).toBeGreaterThan(saved.ModifyIndex);
    await single.kill();
    await single.start();
    expect(await read(single, "new")).toEqual(written);
  });

  test("refuses a snapshot that would let anybody bootstrap access control", async () => {
    await single.kill();
    single.config = [...single.config, "acl { enabled = true }\nclient { enabled = false }"];
    await single.start();
    const { SecretID } = await single.agent.call<{ SecretID: string }>("/v1/acl/bootstrap", {});
    const request = { method: "PUT", body: archive, headers: { "x-nomad-token": SecretID } };
    expect(await (await fetch(`${single.address}/v1/operator/snapshot`, request)).text()).toMatch("has no tokens");
  });
});
