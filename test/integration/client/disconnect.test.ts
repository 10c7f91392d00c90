import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { identify, isSame } from "#client/process";
import { drover, killStrays, scriptJob, SplitRegion, until } from "#test/support";

/** These tests use a real server and two real clients, one of which disconnects while its task runs. */
const folder = mkdtempSync(join(tmpdir(), "drover-disconnect-"));
let region: SplitRegion;

interface Row {
  readonly ID: string;
  readonly NodeID: string;
  readonly DesiredStatus: string;
  readonly DesiredDescription: string;
  readonly ClientStatus: string;
}

beforeAll(async () => {
  region = await SplitRegion.start(folder);
});

afterAll(async () => {
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true });
});

test("a task keeps running when its node comes back, and its replacement ends", async () => {
  const { server, client } = region;
  const Disconnect = { LostAfter: 600e9, Replace: true, Reconcile: "keep_original" };
  const script = `echo $$ >>${folder}/pids; while :; do sleep 1; done`;
  const Services = [{ Name: "stays", PortLabel: "http", Provider: "nomad" }];
  const group = { Disconnect, Services, Networks: [{ DynamicPorts: [{ Label: "http" }] }] };
  await server.call("/v1/jobs", scriptJob("stays", script, { group }));
  const readyInstances = async (): Promise<readonly string[]> => {
    const rows = await server.call<{ AllocID: string; NotReady?: boolean }[]>("/v1/service/stays");
    return rows.filter(({ NotReady }) => NotReady !== true).map(({ AllocID }) => AllocID);
  };
  const allocations = async (): Promise<readonly Row[]> => {
    const rows = await server.call<Row[]>("/v1/job/stays/allocations");
    return rows.toSorted((one, other) => Number(one.ID !== original.ID) - Number(other.ID !== original.ID));
  };
  let original = { ID: "" } as Row;
  original = await until("it runs", async () => (await allocations()).find((row) => row.ClientStatus === "running"));
  const pids = () => readFileSync(join(folder, "pids"), "utf8").trim().split("\n").map(Number);
  const task = identify(pids()[0] as number);
  await region.addClient("second");

  client.signal("SIGSTOP");
  await until("the replacement runs", async () => (await allocations())[1]?.ClientStatus === "running");
  const node = await server.call<{ Status: string }>(`/v1/node/${original.NodeID}`);
  expect([node.Status, (await allocations())[0]]).toMatchObject(["disconnected", { ClientStatus: "unknown" }]);
  const shown = await drover(["job", "status", "stays"], folder, server.address);
  expect(shown.out).toMatch(/run +unknown/);

  const replacement = (await allocations())[1]?.ID;
  await until("only the replacement is offered", async () => (await readyInstances()).join() === replacement);

  client.signal("SIGCONT");
  const [first, second] = await until("only one is left", async () => {
    const rows = await allocations();
    return rows[1]?.ClientStatus === "complete" && rows;
  });
  await until("only the original is offered", async () => (await readyInstances()).join() === original.ID);
  expect(first).toMatchObject({
    ID: original.ID,
    DesiredStatus: "run",
    ClientStatus: "running",
    DesiredDescription: "",
  });
  expect(second).toMatchObject({ DesiredDescription: "alloc not needed due to disconnected client reconnect" });
  expect([task && isSame(task), pids().length]).toEqual([true, 2]);
});
