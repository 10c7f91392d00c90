import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Crowd } from "#test/clients";
import { AgentProcess, freePorts } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-scale-"));
let server: AgentProcess;
let rpcAddress: string;
let crowd: Crowd | undefined;

beforeAll(async () => {
  writeFileSync(join(folder, "server.hcl"), "server {\n  enabled = true\n}\n");
  const ports = await freePorts();
  rpcAddress = `127.0.0.1:${ports.rpc}`;
  server = await AgentProcess.start(
    ["-config", "server.hcl", "-data-dir", join(folder, "data")],
    folder,
    ports,
    "health",
  );
});

afterAll(async () => {
  crowd?.leave();
  await server?.stop();
  rmSync(folder, { recursive: true, force: true });
});

interface Summary {
  readonly Summary: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

function register(id: string, type: string, count: number): Promise<unknown> {
  const task = {
    Name: "main",
    Driver: "raw_exec",
    Config: { command: "/bin/true" },
    Resources: { CPU: 1, MemoryMB: 10 },
  };
  const group = { Name: "all", Count: count, Tasks: [task], EphemeralDisk: { SizeMB: 101 } };
  return server.call("/v1/jobs", { Job: { ID: id, Name: id, Type: type, Datacenters: ["*"], TaskGroups: [group] } });
}

/** Polls a job's summary until `count` allocations are in `state`. Returns all counts that it saw on the way. */
async function reaches(id: string, state: string, count: number): Promise<ReadonlySet<number>> {
  const seen = new Set<number>();
  while (!seen.has(count)) {
    const summary = await server.call<Summary>(`/v1/job/${id}/summary`);
    seen.add(summary.Summary["all"]?.[state] ?? 0);
  }
  return seen;
}

/** Uses a real server with its log on disk, and simulated nodes that have only a connection to it. */
test("a batch job of 10,000 and a system job on 5,000 nodes are placed while the API still answers", async () => {
  crowd = await Crowd.join({
    servers: [rpcAddress],
    count: 5_000,
    nodesPerConnection: 500,
    heartbeatMs: 10_000,
    fate: ({ id }) => (id === "batch" ? "complete" : "running"),
  });
  await register("batch", "batch", 10_000);
  expect((await reaches("batch", "Complete", 10_000)).size).toBeGreaterThan(3);
  await register("everywhere", "system", 1);
  expect((await reaches("everywhere", "Running", 5_000)).size).toBeGreaterThan(3);
});
