/** These tests check that a node that was away does not start work that the servers have moved in the meantime. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { Clock } from "#core/base";
import type { Allocation, TaskGroup } from "#core/model";
import type { ClientConfig, ClientNode } from "#client/node";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  realClock,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

const ALLOC_ID = "00000000-0000-4000-8000-000000000001";
const TTL_MS = 600_000;

let config: ClientConfig;
let servers: RememberingServers;
let client: ClientNode;
let logger: MemoryLogger;
let suspendedMs = 0;
const clock: Clock = { ...realClock, nowMs: () => realClock.nowMs() + suspendedMs };

beforeEach(async () => {
  config = clientConfig();
  servers = new RememberingServers();
  logger = new MemoryLogger();
  servers.lease = { heartbeatTtlMs: TTL_MS };
  client = await startClient({ config, link: servers, clock, logger });
});

afterEach(async () => {
  await client.leave({ stopTasks: true, killTimeoutCapMs: 100, deadlineMs: 5000, removeFiles: true });
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

const pathOf = (name: string): string => join(config.allocDirectory, ALLOC_ID, name);
const report = () => client.allocations.get(ALLOC_ID)?.report;
const endPrestart = (): void => writeFileSync(pathOf("first/go"), "");
const lose = (allocation: Allocation): void =>
  servers.changeUnnoticed({ ...allocation, desiredStatus: "stop", clientStatus: "lost" });

async function runPrestart(group: Partial<TaskGroup> = {}): Promise<Allocation> {
  const lifecycle = { hook: "prestart", sidecar: false } as const;
  const tasks = [
    shellTask("first", "until [ -e go ]; do sleep 0.05; done", { lifecycle }),
    shellTask("main", ": >ran"),
  ];
  const allocation = allocationOf(ALLOC_ID, jobOf("work", "batch", tasks, group));
  servers.place(allocation);
  await eventually(
    "the prestart task runs",
    () => client.isReady && report()?.taskStates["first"]?.state === "running",
  );
  return allocation;
}

async function outcome() {
  await eventually("the allocation has ended", () => client.allocations.get(ALLOC_ID)?.isDone);
  return { status: report()?.status.status, hasRun: existsSync(pathOf("main/ran")) };
}

test.each([0, 600e9])("a suspended node starts no lost work (shutdown delay: %i ns)", async (shutdownDelayNs) => {
  lose(await runPrestart({ shutdownDelayNs }));
  suspendedMs += 2 * TTL_MS;
  endPrestart();
  expect(await outcome()).toEqual({ status: "lost", hasRun: false });
});

test("a suspended node continues the work that is still its own", async () => {
  await runPrestart();
  suspendedMs += 2 * TTL_MS;
  endPrestart();
  expect(await outcome()).toEqual({ status: "complete", hasRun: true });
});

test("a restarted agent starts no lost work", async () => {
  const allocation = await runPrestart();
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  lose(allocation);
  endPrestart();
  servers.isAway = true;
  client = await startClient({ config, link: servers, clock, logger });
  await eventually("the main task is prepared", () => existsSync(pathOf("main/local")));
  servers.isAway = false;
  expect(await outcome()).toEqual({ status: "lost", hasRun: false });
});

test("a stop does not wait for the servers to confirm a start", async () => {
  await runPrestart();
  servers.isAway = true;
  suspendedMs += 2 * TTL_MS;
  endPrestart();
  await eventually("the node asks the servers", () =>
    logger.lines.some((line) => line.includes("registration failed")),
  );
  client.allocations.get(ALLOC_ID)?.giveUp();
  expect(await outcome()).toEqual({ status: "lost", hasRun: false });
  expect(logger.lines.join()).not.toContain("no server has confirmed");
});

test("work that has reached its time limit stays complete when the servers take their stop back", async () => {
  const job = jobOf("work", "batch", [shellTask("main", "exec sleep 900")], { maxRunDurationNs: 100e6 });
  const allocation = allocationOf(ALLOC_ID, job);
  servers.place(allocation);
  await outcome();
  servers.place({ ...allocation, desiredStatus: "stop", clientStatus: "lost" });
  await eventually("the stop has arrived", () => report()?.allocation.desiredStatus === "stop");
  servers.place({ ...allocation, clientStatus: "complete" });
  await eventually("the stop is taken back", () => report()?.allocation.desiredStatus === "run");
  expect([report()?.allocation.clientStatus, report()?.status.status]).toEqual(["complete", "complete"]);
});

test.each([
  { type: "batch", version: 0, runs: false },
  { type: "sysbatch", version: 0, runs: false },
  { type: "batch", version: 1, runs: true },
  { type: "sysbatch", version: 1, scaled: true, runs: true },
  { type: "batch", version: 1, scaled: true, runs: false },
  { type: "batch", version: 2, scaled: true, runs: true },
  { type: "batch", version: 0, migrate: true, runs: true },
  { type: "sysbatch", version: 0, migrate: true, runs: true },
] as const)("lost work finishes while its replacement waits: %o", async ({ type, version, runs, ...change }) => {
  const script = `: >ran; until [ -e ${pathOf("main/go")} ]; do sleep 0.05; done`;
  const job = { ...jobOf("work", "batch", [shellTask("main", script)], { shutdownDelayNs: 600e9 }), type };
  const first = allocationOf(ALLOC_ID, job);
  servers.place(first);
  await eventually("the task runs", () => report()?.status.status === "running");
  const id = ALLOC_ID.replace(/1$/, "2");
  const desiredTransition = { ...first.desiredTransition, migrate: "migrate" in change };
  const scaled = { taskGroups: job.taskGroups?.map((group) => ({ ...group, count: 2 })) ?? null };
  const next = version === 0 ? job : { ...job, version, ...("scaled" in change ? scaled : { priority: 60 }) };
  servers.place(
    { ...first, desiredStatus: "stop", clientStatus: "lost", desiredTransition },
    allocationOf(id, next, { previousAllocation: type === "batch" ? ALLOC_ID : "" }),
  );
  await eventually("the replacement waits", () => client.allocations.waitingCount === 1);
  writeFileSync(pathOf("main/go"), "");
  await eventually("the replacement is complete", () => servers.updates.get(id)?.clientStatus === "complete");
  expect(existsSync(join(config.allocDirectory, id, "main/ran"))).toBe(runs);
  expect(JSON.stringify(servers.updates.get(id)?.taskStates).includes("has finished the work")).toBe(!runs);
});
