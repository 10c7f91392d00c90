/** These tests check that a node keeps its tasks if its servers come back without their state. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type ClientConfig, ClientNode, stopTasks } from "#client/node";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  noRestarts,
  realTimers,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

const ID = "00000000-0000-4000-8000-000000000001";
const restartPolicy = { ...noRestarts, attempts: 5, delayNs: 1e8 };
const job = jobOf("job", "service", [shellTask("main", "exec sleep 900")], { restartPolicy });
const allocation = allocationOf(ID, job);
const lease = { heartbeatTtlMs: 1000, known: true };

let config: ClientConfig;
let servers: RememberingServers;
let client: ClientNode;
let logger: MemoryLogger;

beforeEach(async () => {
  config = clientConfig();
  servers = new RememberingServers();
  servers.lease = { ...lease, known: false };
  servers.place(allocation);
  await open();
  await eventually("it runs", () => servers.updates.get(ID)?.clientStatus === "running");
});

afterEach(async () => {
  await client.leave({ stopTasks: true, killTimeoutCapMs: 1000, deadlineMs: 5000, removeFiles: true });
  rmSync(dirname(config.stateDirectory), { recursive: true, force: true });
});

async function open(): Promise<void> {
  logger = new MemoryLogger();
  client = await startClient({ config, link: servers, logger });
}

const leaveRunning = () => client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });

/** Restarts the agent, which then registers with the servers `next` and gets `answer`. */
async function meet(next: RememberingServers, answer: RememberingServers["lease"]): Promise<void> {
  await leaveRunning();
  servers = next;
  servers.lease = answer;
  await open();
  await eventually("ready", () => servers.statuses.includes("ready"));
}

const isRunning = () => client.allocations.get(ID)?.liveTasks().length === 1;
const isStopping = () => client.allocations.get(ID)?.isStopping ?? true;

test("a node keeps its tasks if the region has lost its state, even after the next start of the agent", async () => {
  await meet(new RememberingServers("second"), { ...lease, known: false });
  await eventually("the task is taken over", isRunning);
  expect([isStopping(), existsSync(join(config.allocDirectory, ID))]).toEqual([false, true]);
  expect(logger.lines.filter((line) => line.startsWith("error"))).toEqual([
    expect.stringContaining("does not know 1 allocation of this node") as string,
  ]);
  const told = await eventually("the node's state says so", () =>
    servers.nodes.find((node) => node.statusDescription !== ""),
  );
  expect(told.statusDescription).toContain("1 allocation");
  expect(told.attributes?.["unique.forgotten_allocations"]).toBe("1");

  await meet(new RememberingServers("second"), lease);
  await eventually("the task is taken over again", isRunning);
  expect(isStopping()).toBe(false);
});

test("a node keeps its tasks if a region that lost its state sends its empty list before it answers the registration", async () => {
  await meet(servers, lease);
  servers.forgetAll("second");
  servers.list();
  await eventually("the node says so", () =>
    logger.lines.some((line) => line.includes("does not know 1 allocation of this node")),
  );
  expect([isRunning(), isStopping()]).toEqual([true, false]);
});

test("a forgotten allocation that was stopped with stop-tasks does not start again", async () => {
  await meet(new RememberingServers("second"), { ...lease, known: false });
  await leaveRunning();
  const { stateDirectory } = config;
  expect(await stopTasks({ stateDirectory, timers: realTimers, logger }, 30_000)).toEqual({ ok: true, value: 1 });
  await open();
  const runner = client.allocations.get(ID);
  await eventually("it is over", () => runner?.isDone);
  expect([runner?.report.status.status, runner?.report.taskStates["main"]?.restarts]).toEqual(["complete", 0]);
});

/** Lets batch work finish while the node is with a region that has lost its state. */
async function finishWhileForgotten(): Promise<typeof allocation> {
  const gate = join(config.stateDirectory, "gate");
  const task = shellTask("main", `until [ -e ${gate} ]; do sleep 0.05; done`);
  const work = allocationOf("00000000-0000-4000-8000-000000000002", jobOf("work", "batch", [task]));
  servers.place(work);
  await eventually("the work runs", () => servers.updates.get(work.id)?.clientStatus === "running");
  await meet(new RememberingServers("second"), { ...lease, known: false });
  writeFileSync(gate, "");
  await eventually("the work is done", () => client.allocations.get(work.id)?.isDone);
  await meet(new RememberingServers("second"), lease);
  rmSync(gate);
  return work;
}

test("forgotten work that has finished is kept until the restored region knows of its end", async () => {
  const work = await finishWhileForgotten();
  expect(await client.garbage.collectAll()).toBe(0);
  const restored = new RememberingServers();
  restored.place(work);
  await meet(restored, lease);
  expect(servers.updates.get(work.id)?.clientStatus).toBe("complete");
  expect(await client.garbage.collectAll()).toBe(1);
});

test("forgotten work that has finished is collected after stop-tasks", async () => {
  const work = await finishWhileForgotten();
  await leaveRunning();
  await stopTasks({ stateDirectory: config.stateDirectory, timers: realTimers, logger }, 30_000);
  await open();
  await eventually("it can be collected", () => client.allocations.endedIds.includes(work.id));
});

test("a region whose state was restored knows the allocation again, and can stop it", async () => {
  await meet(new RememberingServers("second"), { ...lease, known: false });
  const restored = new RememberingServers();
  restored.place(allocation);
  await meet(restored, lease);
  await eventually("the node's state is clean", () => servers.nodes.at(-1)?.statusDescription === "");
  servers.stop(allocation);
  await eventually("it has ended", () => servers.updates.get(ID)?.clientStatus === "complete");
});

test("an allocation ends if a region that knows the node no longer lists it, and the log says why", async () => {
  await meet(new RememberingServers(), lease);
  await eventually("its folder is gone", () => !existsSync(join(config.allocDirectory, ID)));
  expect(logger.lines).toContainEqual(expect.stringContaining("stops, because the servers no longer list it"));
});
