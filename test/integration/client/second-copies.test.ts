/** These tests check that a task does not start again while an earlier copy of it is still ending. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Allocation, DisconnectStrategy, type Job, NetworkResource, Port } from "#core/model";
import { empty } from "#core/schema";
import type { ClientNode } from "#client/node";
import { writeChecked } from "#client/state";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

const config = clientConfig();
const servers = new RememberingServers();
let client: ClientNode;
let lastId = 0;

beforeAll(async () => {
  client = await startClient({ config, link: servers });
});

afterAll(async () => {
  await client.leave({ stopTasks: true, killTimeoutCapMs: 100, deadlineMs: 5000, removeFiles: true });
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

const slow = shellTask("main", "trap '' INT; : >up; until [ -e go ]; do sleep 0.05; done", { killTimeoutNs: 30e9 });
const newId = (): string => `00000000-0000-4000-8000-${String(++lastId).padStart(12, "0")}`;
const pathIn = ({ id }: Allocation, name: string): string => join(config.allocDirectory, id, "main", name);
const isUp = (allocation: Allocation) => eventually("the task runs", () => existsSync(pathIn(allocation, "up")));
const letEnd = (allocation: Allocation): void => writeFileSync(pathIn(allocation, "go"), "");

async function run(job: Job): Promise<Allocation> {
  const allocation = allocationOf(newId(), job);
  servers.place(allocation);
  await isUp(allocation);
  return allocation;
}

const networks = [empty(NetworkResource, { reservedPorts: [empty(Port, { label: "http", value: 21234 })] })];

test.each<[string, Job]>([
  ["a system job", { ...jobOf("system", "service", [slow]), type: "system" }],
  ["a group with a static port", jobOf("static", "service", [slow], { networks })],
])("a new allocation of %s waits for a stopped one that it does not name as its predecessor", async (_, job) => {
  const old = await run(job);
  const next = allocationOf(newId(), job);
  servers.place(next, { ...old, desiredStatus: "stop" });
  await eventually("the stop has arrived", () => client.allocations.get(old.id)?.isStopping);
  expect((await eventually("the new one has arrived", () => client.allocations.get(next.id))).hasBegun).toBe(false);
  letEnd(old);
  await isUp(next);
});

test("a new allocation of another service does not wait for a stopped one", async () => {
  const job = jobOf("plain", "service", [slow]);
  const old = await run(job);
  servers.stop(old);
  await run(job);
  expect(client.allocations.get(old.id)?.isDone).toBe(false);
});

test("with stop_on_client_after, a failure is reported only when all tasks have ended", async () => {
  const disconnect = empty(DisconnectStrategy, { stopOnClientAfterNs: 600e9 });
  const failing = shellTask("failing", "until [ -e ../main/up ]; do sleep 0.05; done; exit 1");
  const allocation = await run(jobOf("exclusive", "service", [slow, failing], { disconnect }));
  const update = () => servers.updates.get(allocation.id);
  await eventually("one task has failed", () => update()?.taskStates["failing"]?.failed);
  expect(update()?.clientStatus).toBe("running");
  letEnd(allocation);
  await eventually("the allocation has failed", () => update()?.clientStatus === "failed");
});

test("batch work that finished while no agent ran stays finished although stop_on_client_after has expired", async () => {
  const disconnect = empty(DisconnectStrategy, { stopOnClientAfterNs: 600e9 });
  const task = shellTask("main", ": >up; until [ -e go ]; do sleep 0.05; done");
  const allocation = await run(jobOf("finished", "batch", [task], { disconnect }));
  await eventually("it is running", () => servers.updates.get(allocation.id)?.clientStatus === "running");
  const runId = client.allocations.get(allocation.id)?.liveTasks()[0]?.runId;
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  letEnd(allocation);
  const exitFile = join(config.stateDirectory, "supervisor/runs", `${runId}.exit`);
  await eventually("the task has exited", () => readFileSync(exitFile, "utf8").startsWith("0"));
  writeChecked(join(config.stateDirectory, "contact.json"), 1, { boot: "earlier", uptimeMs: 0 });
  client = await startClient({ config, link: servers });
  await eventually("it has ended", () => client.allocations.get(allocation.id)?.isDone);
  expect(client.allocations.get(allocation.id)?.report.status.status).toBe("complete");
});

test("messages from servers that no longer answer do not extend stop_on_client_after", async () => {
  const disconnect = empty(DisconnectStrategy, { stopOnClientAfterNs: 2e9 });
  const allocation = await run(jobOf("unheard", "service", [slow], { disconnect }));
  servers.isAway = true;
  onTestFinished(() => void (servers.isAway = false));
  await eventually("the node stops the task", () => {
    servers.place({ ...allocation, clientStatus: "unknown" });
    return client.allocations.get(allocation.id)?.isStopping;
  });
});

test("an agent with another alloc_dir keeps a running task, and says why it cannot reach its files", async () => {
  const allocation = await run(jobOf("moved", "service", [slow]));
  await eventually("it is running", () => servers.updates.get(allocation.id)?.clientStatus === "running");
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  const [logger, allocDirectory] = [new MemoryLogger(), `${config.allocDirectory}-new`];
  client = await startClient({ config: { ...config, allocDirectory }, link: servers, logger });
  const warning = `has no folder at ${join(allocDirectory, allocation.id, "main")}`;
  await eventually("it warns", () => logger.lines.some((line) => line.includes(warning)));
  expect(client.allocations.get(allocation.id)?.liveTasks()).toHaveLength(1);
});
