import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { UpgradePlan } from "#core/upgrade";
import {
  drover,
  Federation,
  nextAgent,
  type RegionServer,
  ServerRegion,
  until,
  writeNewEntryType,
  writeUntilSnapshot,
} from "#test/support";

const CHECK = ["operator", "upgrade", "check"];

test("the check covers the servers and clients of all regions, and fails while a region is away", async () => {
  const federation = await Federation.start({ regions: ["eu", "us"] });
  onTestFinished(() => federation.stop());
  const { folder, agent } = federation.region("eu");
  const check = (...args: string[]) => drover([...CHECK, ...args], folder, agent.address);
  const ready = await check("-json");
  const members = {
    Servers: [{ Role: "leader", Verdict: "current" }],
    Clients: [{ Status: "ready", Verdict: "current" }],
  };
  expect(JSON.parse(ready.out) as UpgradePlan).toMatchObject({
    Ready: true,
    Regions: ["us", "eu"].map((Name) => ({ Name, CanGoBack: true, FailureTolerance: 0, ...members })),
  });
  expect(ready.code).toBe(0);
  await federation.region("us").agent.kill();
  expect(await check()).toMatchObject({
    code: 2,
    out: expect.stringMatching(/= us\nProblem: The region cannot be examined/),
  });
  expect(await check("-region", "eu", "-t", "{{.Ready}}")).toEqual({ code: 0, out: "true\n" });
});

describe("after an upgrade of all servers to a release with a new type of entry", () => {
  let region: ServerRegion;
  let server: RegionServer;
  let older: RegionServer;
  const peers = async (): Promise<number> => (await server.agent.call<string[]>("/v1/status/peers")).length;

  async function startAs(program: string | undefined): Promise<void> {
    await server.stop();
    server.program = program;
    await server.start();
  }

  beforeAll(async () => {
    const config = "server {\n raft_snapshot_threshold = 30\n raft_trailing_logs = 1\n}";
    region = await ServerRegion.start({ count: 1, config, program: nextAgent });
    server = await region.leader();
    older = await region.add();
    older.config = [...older.config, "server { non_voting_server = true }"];
  });

  afterAll(() => region?.close());

  test("an older server may still join, and then holds the new type back", async () => {
    await older.start();
    await until("the older server has the log", async () => (await older.knownLeader()) === server.rpcAddress);
    await until("the leader knows its types", () =>
      server.agent.call("/v1/operator/autopilot/health").then(
        () => true,
        () => false,
      ),
    );
    await expect(writeNewEntryType(server.agent)).rejects.toThrow("too old for this kind of write");
    await older.kill();
    await fetch(`${server.address}/v1/operator/raft/peer?id=${older.id}`, { method: "DELETE" });
  });

  test("the first entry of the new type ends the way back", async () => {
    await until("the write", () => writeNewEntryType(server.agent).catch(() => false));
    const { out } = await drover(CHECK, region.folder, server.address);
    expect(out).toMatch(/Can Go Back to \S+ += no/);
    await older.start();
    await until("the refusal", () => server.agent.output.includes("is not added: it runs an older version"));
    expect(await peers()).toBe(1);
    await older.kill();
  });

  test("the older version refuses the entry in the log and in a snapshot, and leaves the data usable", async () => {
    await expect(startAs(undefined)).rejects.toThrow(/log entry \d+ has the unknown type 9000.*\nhint: start a newer/);
    await startAs(nextAgent);
    await writeUntilSnapshot(server.agent);
    const variable = await server.agent.call("/v1/var/filler");
    await expect(startAs(undefined)).rejects.toThrow(
      /snapshot: a newer version has written .* 9000\nhint: start a newer/,
    );
    await startAs(nextAgent);
    expect(await server.agent.call("/v1/var/filler")).toEqual(variable);
  });
});
