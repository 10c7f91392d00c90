/** These tests check that `stop_on_client_after` holds while no agent can act. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { uptime } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Allocation, DisconnectStrategy } from "#core/model";
import { empty } from "#core/schema";
import type { ClientNode } from "#client/node";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { type GuardedRun, supervisorPlaces, WatchdogLink } from "#client/supervisor";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  realTimers,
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

const leaveRunning = () => client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });

function processIn(path: string): Promise<ProcessIdentity> {
  return eventually("the task runs", () => existsSync(path) && identify(Number(readFileSync(path, "utf8"))));
}

/** Runs a service, and returns a child process of its task. */
async function run(limitSeconds?: number): Promise<{ allocation: Allocation; child: ProcessIdentity }> {
  const id = `00000000-0000-4000-8000-${String(++lastId).padStart(12, "0")}`;
  const disconnect = limitSeconds ? empty(DisconnectStrategy, { stopOnClientAfterNs: limitSeconds * 1e9 }) : null;
  const task = shellTask("main", "sleep 900 & echo $! >pid; wait");
  const allocation = allocationOf(id, jobOf(id, "service", [task], { disconnect }));
  servers.place(allocation);
  await eventually("it is running", () => servers.updates.get(id)?.clientStatus === "running");
  return { allocation, child: await processIn(join(config.allocDirectory, id, "main/pid")) };
}

test("tasks survive a restart of the agent within their timeout, and are killed if no agent returns", async () => {
  const [limited, patient, plain] = await Promise.all([run(6), run(600), run()]);
  await leaveRunning();
  const firstDeadlineMs = performance.now() + 7_000;
  client = await startClient({ config, link: servers });
  await eventually("the first deadline has passed", () => performance.now() > firstDeadlineMs + 500);
  expect(isSame(limited.child)).toBe(true);

  await leaveRunning();
  await eventually("the task was killed", () => !isSame(limited.child));
  expect([isSame(patient.child), isSame(plain.child)]).toEqual([true, true]);
  client = await startClient({ config, link: servers });
  await eventually("it is lost", () => servers.updates.get(limited.allocation.id)?.clientStatus === "lost");
});

test("the watchdog keeps the processes of a run that the next agent has not recovered, and then exits", async () => {
  const directory = join(dirname(config.stateDirectory), "other");
  const guard = (runs: readonly GuardedRun[]): WatchdogLink => {
    const link = new WatchdogLink(directory, realTimers, new MemoryLogger());
    onTestFinished(() => link.close());
    link.guard(runs);
    return link;
  };
  const startGroup = async (runId: string, deadlineMs: number) => {
    const path = join(dirname(directory), runId);
    const shell = spawn("sh", ["-c", 'sleep 60 & echo $! >"$0"; wait', path], { detached: true, stdio: "ignore" });
    const child = await processIn(path);
    const processes = { kind: "group", first: identify(shell.pid!)!, member: child } as const;
    return { run: { runId, deadlineMs, processes }, child };
  };
  const [overdue, kept] = await Promise.all([startGroup("overdue", 0), startGroup("kept", uptime() * 1000 + 600_000)]);
  // The task of the second run has lost its shell.
  process.kill(kept.run.processes.first.pid, "SIGKILL");
  const first = guard([overdue.run, kept.run]);
  await eventually("the overdue run was killed", () => !isSame(overdue.child));
  first.close();
  expect(isSame(kept.child)).toBe(true);
  const second = guard([{ runId: "kept", deadlineMs: 0 }]);
  await eventually("the other run was killed", () => !isSame(kept.child));
  second.close();
  const socket = supervisorPlaces(directory).watchdogSocket;
  await eventually("the watchdog has exited", () => !readFileSync("/proc/net/unix", "utf8").includes(socket));
});

test("a watchdog whose socket was deleted leaves its runs to the one that the next agent starts", async () => {
  const directory = join(dirname(config.stateDirectory), "deleted");
  const socket = supervisorPlaces(directory).watchdogSocket;
  const sockets = () =>
    readFileSync("/proc/net/unix", "utf8")
      .split("\n")
      .filter((line) => line.endsWith(socket));
  const task = spawn("sleep", ["100"], { detached: true, stdio: "ignore" });
  onTestFinished(() => void task.kill());
  const processes = { kind: "group", first: identify(task.pid!)! } as const;
  const guard = async (): Promise<WatchdogLink> => {
    const link = new WatchdogLink(directory, realTimers, new MemoryLogger());
    onTestFinished(() => link.close());
    const marker = spawn("sleep", ["100"], { detached: true, stdio: "ignore" });
    link.guard([
      { runId: "kept", deadlineMs: uptime() * 1000 + 600_000, processes },
      { runId: "marker", deadlineMs: 0, processes: { kind: "group", first: identify(marker.pid!)! } },
    ]);
    await once(marker, "exit");
    return link;
  };
  (await guard()).close();
  await eventually("only the listening socket is left", () => sockets().length === 1);
  const [old] = sockets();
  rmSync(socket);
  await guard();
  await eventually("the old watchdog has exited", () => !sockets().includes(old!));
  expect(isSame(processes.first)).toBe(true);
});
