/** These tests take the servers back to a snapshot while their node keeps running. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  type AllocRow,
  killStrays,
  type RegionServer,
  restoreSnapshot,
  saveSnapshot,
  scriptJob,
  ServerRegion,
  until,
} from "#test/support";

const CONFIG = `client { enabled = true }
  plugin "raw_exec" {
    config { enabled = true }
  }`;
const FOREVER = "while :; do sleep 0.1; done";
const QUICK = { Update: { MinHealthyTime: 1e6 } };
const STICKY = { EphemeralDisk: { Sticky: true, SizeMB: 10 } };

let region: ServerRegion;
let server: RegionServer;

beforeAll(async () => {
  region = await ServerRegion.start({ count: 1, config: CONFIG });
  server = await region.leader();
});

afterAll(async () => {
  await region.close();
  killStrays(region.folder);
});

const pathOf = (name: string): string => join(region.folder, name);
const run = (...job: Parameters<typeof scriptJob>): Promise<unknown> =>
  server.agent.call("/v1/jobs", scriptJob(...job));
const allocationsOf = (job: string): Promise<AllocRow[]> => server.agent.call(`/v1/job/${job}/allocations`);
const save = (): Promise<Buffer> => saveSnapshot(server.address);
const restore = (archive: Buffer): Promise<void> => restoreSnapshot(server.address, archive);

function linesOf(name: string, count: number): Promise<string[]> {
  return until(`${count} lines in ${name}`, () => {
    const lines = existsSync(pathOf(name)) ? readFileSync(pathOf(name), "utf8").split("\n").slice(0, -1) : [];
    return lines.length >= count && lines;
  });
}

function allocationWith(job: string, status: string): Promise<AllocRow> {
  return until(`${job} is ${status}`, async () =>
    (await allocationsOf(job)).find((each) => each.ClientStatus === status),
  );
}

async function untilServing(job: string): Promise<void> {
  await until("the deployment is successful", async () => {
    return (await server.agent.call<{ Status: string } | null>(`/v1/job/${job}/deployment`))?.Status === "successful";
  });
  expect(await server.agent.call(`/v1/service/${job}`)).toEqual([expect.not.objectContaining({ NotReady: true })]);
}

test("the node repeats the health and readiness that the snapshot lacks, and nothing else", async () => {
  const listen = `exec ${process.execPath} -e 'net.createServer().listen(process.env.NOMAD_PORT_tcp)' ${region.folder}`;
  const Checks = [{ Type: "tcp", Interval: 1e9, Timeout: 1e9 }];
  const Networks = [{ DynamicPorts: [{ Label: "tcp" }] }];
  const withService = (Name: string) => ({
    group: { ...QUICK, Networks, Services: [{ Name, Provider: "nomad", PortLabel: "tcp", Checks }] },
    task: { Resources: { CPU: 20, MemoryMB: 128 } },
  });
  await run("early", listen, withService("early"));
  await run("late", `until [ -e ${pathOf("go")} ]; do sleep 0.1; done; ${listen}`, withService("late"));
  await untilServing("early");
  await allocationWith("late", "running");
  const [archive, early] = [await save(), await allocationsOf("early")];
  writeFileSync(pathOf("go"), "");
  await untilServing("late");
  await restore(archive);
  await untilServing("late");
  expect(await allocationsOf("early")).toEqual(early);
});

test("the node registers the metadata that the snapshot lacks", async () => {
  const id = await until("the node", async () => (await server.agent.call<{ ID: string }[]>("/v1/nodes"))[0]?.ID);
  const rack = async () => (await server.agent.call<{ Meta?: { rack?: string } }>(`/v1/node/${id}`)).Meta?.rack;
  const archive = await save();
  await server.agent.call("/v1/client/metadata", { Meta: { rack: "r1" } });
  await until("the rack", rack);
  await restore(archive);
  expect(await until("the rack again", rack)).toBe("r1");
});

test("an instance that must not run twice waits for its newer allocation", async () => {
  const more = { group: { ...QUICK, Disconnect: { StopOnClientAfter: 600e9 } }, task: { KillTimeout: 30e9 } };
  const script = (name: string, seconds: number): string =>
    `exec >>${pathOf("writer")}; trap 'sleep ${seconds}; echo ${name} down; exit' INT; echo ${name} up; ${FOREVER}`;
  await run("writer", script("old", 0), more);
  await linesOf("writer", 1);
  const archive = await save();
  await run("writer", script("new", 2), more);
  await linesOf("writer", 3);
  await restore(archive);
  expect((await linesOf("writer", 5)).slice(3)).toEqual(["new down", "old up"]);
});

test.each([
  ["right after an update", "at-once", 1],
  ["after two updates", "twice", 2],
  ["after the node has removed the old allocation", "collected", 1],
])("a sticky disk survives a restore %s", async (_, job, updates) => {
  const rows = Array.from({ length: updates + 1 }, (__, version) => version);
  const runVersion = async (version: number): Promise<void> => {
    const script = `echo ${version} >>../alloc/data/rows; xargs <../alloc/data/rows >>${pathOf(job)}; ${FOREVER}`;
    await run(job, script, { group: { ...QUICK, ...STICKY } });
    await linesOf(job, version + 1);
  };
  await runVersion(0);
  const [archive, [first]] = [await save(), await allocationsOf(job)];
  for (const version of rows.slice(1)) await runVersion(version);
  if (job === "collected")
    await until("the removal", async () => (await fetch(`${server.address}/v1/client/allocation/${first?.ID}/gc`)).ok);
  await restore(archive);
  expect((await linesOf(job, updates + 2)).at(-1)).toBe([...rows, 0].join(" "));
});

test("batch work that a wrong snapshot has stopped continues with its data after the right one is restored", async () => {
  const wrong = await save();
  const count = "echo run >>../alloc/data/runs; xargs <../alloc/data/runs";
  const script = `exec >>${pathOf("work")}; trap 'echo stopped; exit' INT; ${count}; ${FOREVER}`;
  await run("work", script, { type: "batch", group: STICKY });
  await linesOf("work", 1);
  const right = await save();
  await restore(wrong);
  await linesOf("work", 2);
  await restore(right);
  expect(await linesOf("work", 3)).toEqual(["run", "stopped", "run run"]);
});
