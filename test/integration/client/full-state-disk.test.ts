/** These tests stop and restart a client whose state directory is on a full or read-only disk. */
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { hasTaskSucceeded, type TaskGroup } from "#core/model";
import { type ClientNode, stopTasks } from "#client/node";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { supervisorPlaces } from "#client/supervisor";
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

const ID = "00000000-0000-4000-8000-000000000001";
const isRoot = process.getuid?.() === 0;
const restartPolicy = { attempts: 5, intervalNs: 60e9, delayNs: 1e8, mode: "fail", renderTemplates: false };

let folder: string;
let disk: string;
let servers: RememberingServers;
let logger: MemoryLogger;
let client: ClientNode | undefined;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "drover-full-state-"));
  disk = join(folder, "disk");
  mkdirSync(disk);
  if (isRoot) execFileSync("mount", ["-t", "tmpfs", "-o", "size=2m,nr_inodes=2000", "tmpfs", disk]);
  servers = new RememberingServers();
  logger = new MemoryLogger();
});

afterEach(async () => {
  rmSync(join(disk, "filler"), { recursive: true, force: true });
  await client?.leave({ stopTasks: true, killTimeoutCapMs: 1000, deadlineMs: 5000, removeFiles: true });
  if (isRoot) await eventually("the disk is free", () => spawnSync("umount", [disk]).status === 0);
  rmSync(folder, { recursive: true, force: true });
});

async function start(): Promise<void> {
  const config = { ...clientConfig(folder), stateDirectory: join(disk, "state") };
  client = await startClient({ config, link: servers, logger });
}

/** Stops the client as if it had crashed: its tasks keep running, and state that it has not written is lost. */
async function crash(): Promise<void> {
  await client?.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  client = undefined;
}

/** Fills the disk, leaving only `leftBlocks` blocks of 4 KiB free. */
function fill(leftBlocks: number): void {
  const filler = join(disk, "filler");
  mkdirSync(filler);
  let number = 0;
  try {
    for (;;) writeFileSync(join(filler, String(number++)), "x".repeat(4096));
  } catch {
    for (let left = leftBlocks + 1; left > 0; left--) rmSync(join(filler, String((number -= 1))));
  }
}

const free = (): void => rmSync(join(disk, "filler"), { recursive: true });
const lines = (): string[] => readFileSync(join(folder, "runs"), "utf8").split("\n").filter(Boolean);
const reached = (status: string): Promise<unknown> =>
  eventually(status, () => servers.updates.get(ID)?.clientStatus === status);

test.runIf(isRoot)("a task that exited while the disk was full does not run again", async () => {
  const script = `echo run >>${folder}/runs; while [ ! -e ${folder}/go ]; do sleep 0.05; done`;
  await start();
  servers.place(allocationOf(ID, jobOf("once", "batch", [shellTask("main", script)], { restartPolicy })));
  await eventually("the task runs", () => existsSync(join(folder, "runs")));
  await reached("running");
  fill(0);
  writeFileSync(join(folder, "go"), "");
  await reached("complete");
  await crash();
  free();
  servers.updates.clear();
  await start();
  await reached("complete");
  expect(lines()).toEqual(["run"]);
});

test.runIf(isRoot)("work that stop-tasks interrupts on a full disk does not count as complete", async () => {
  const script = `trap "exit 0" INT; echo run >>${folder}/runs; sleep 900 & wait`;
  await start();
  servers.place(allocationOf(ID, jobOf("once", "batch", [shellTask("main", script)])));
  await eventually("the task runs", () => existsSync(join(folder, "runs")));
  await reached("running");
  await crash();
  fill(0);
  const stopped = await stopTasks({ stateDirectory: join(disk, "state"), timers: realTimers, logger }, 30_000);
  expect(stopped).toEqual({ ok: true, value: 1 });
  free();
  await start();
  await eventually("the end is reported", () => servers.updates.get(ID)?.clientStatus !== "running");
  expect(servers.updates.get(ID)?.clientStatus).toBe("failed");
});

/** Starts work that exits with 0 when it is interrupted, and leaves no room for another record of its progress. */
async function startWorkAndFill() {
  const script = `trap "exit 0" INT; echo run >>${folder}/runs; sleep 900 & wait`;
  const allocation = allocationOf(ID, jobOf("once", "batch", [shellTask("main", script)]));
  await start();
  servers.place(allocation);
  await eventually("the task runs", () => existsSync(join(folder, "runs")));
  await reached("running");
  // The first write of an agent replaces the file. It cannot use the rest of the last block, as an append could.
  await crash();
  fill(0);
  await start();
  await eventually("the takeover", () => client?.isReady);
  return allocation;
}

test.runIf(isRoot)("work that is stopped on a full disk does not count as finished under the next agent", async () => {
  servers.stop(await startWorkAndFill());
  await reached("complete");
  await crash();
  servers.updates.clear();
  await start();
  await reached("complete");
  expect(hasTaskSucceeded(servers.updates.get(ID)?.taskStates["main"])).toBe(false);
});

test.runIf(isRoot)("work that is restarted on a full disk starts again under the next agent", async () => {
  await startWorkAndFill();
  client?.commands.restart(ID, "main", false);
  await eventually("the task has exited", () => servers.updates.get(ID)?.taskStates["main"]?.restarts || undefined);
  await crash();
  free();
  await start();
  await eventually("an outcome", () => lines().length > 1 || servers.updates.get(ID)?.clientStatus === "complete");
  expect(lines()).toEqual(["run", "run"]);
});

test.runIf(isRoot)("an allocation that cannot be stored does not start before there is room", async () => {
  const script = `echo run >>${folder}/runs; while [ ! -e ${folder}/go ]; do sleep 0.05; done`;
  const job = jobOf("large", "batch", [shellTask("main", script)], { restartPolicy });
  const other = { ...(job.taskGroups?.[0] as TaskGroup), name: "other", meta: { large: "x".repeat(400_000) } };
  await start();
  await eventually("ready", () => servers.statuses.includes("ready"));
  fill(60);
  servers.place(allocationOf(ID, { ...job, taskGroups: [...(job.taskGroups ?? []), other] }));
  await eventually(
    "the start is refused",
    () => existsSync(join(folder, "runs")) || JSON.stringify(servers.updates.get(ID))?.includes("cannot record"),
  );
  await crash();
  free();
  await start();
  await eventually("the task runs", () => existsSync(join(folder, "runs")));
  writeFileSync(join(folder, "go"), "");
  await reached("complete");
  expect(lines()).toEqual(["run"]);
});

test.runIf(isRoot)("the next supervisor reports the exit status of a task that ends on a full disk", async () => {
  const script = `echo run >>${folder}/runs; while [ ! -e ${folder}/go ]; do sleep 0.05; done; exit 7`;
  await start();
  servers.place(allocationOf(ID, jobOf("once", "batch", [shellTask("main", script)])));
  await reached("running");
  const record = readFileSync(supervisorPlaces(join(disk, "state/supervisor")).self, "utf8");
  fill(0);
  process.kill((JSON.parse(record.split("\n")[1] as string) as ProcessIdentity).pid, "SIGKILL");
  writeFileSync(join(folder, "go"), "");
  await reached("failed");
  const events = servers.updates.get(ID)?.taskStates["main"]?.events ?? [];
  expect(events.map((event) => event.displayMessage)).toContain("Exit Code: 7");
});

test.runIf(isRoot)("a node that restarts on a full disk registers with room for its allocations", async () => {
  const base = clientConfig(folder);
  const fingerprint = { ...base.fingerprint, diskFreeMib: 0 };
  const config = { ...base, fingerprint, allocDirectory: join(disk, "alloc") };
  client = await startClient({ config, link: servers, logger });
  servers.place(allocationOf(ID, jobOf("web", "service", [shellTask("main", "exec sleep 900")])));
  await reached("running");
  await crash();
  fill(0);
  servers.nodes.length = 0;
  client = await startClient({ config, link: servers, logger });
  expect((await eventually("a registration", () => servers.nodes[0])).nodeResources?.disk.diskMb).toBe(300);
});

test.runIf(isRoot)("a task can be stopped after its supervisor has died on a read-only disk", async () => {
  // The last output does not fit into the pipe, so the task ends in time only if somebody reads it.
  const script = `trap "seq 50000; echo stopped >>${folder}/runs; exit" INT; echo $$ >>${folder}/runs; sleep 90 & wait`;
  const alloc = allocationOf(ID, jobOf("web", "service", [shellTask("main", script)]));
  const { self, log, socket } = supervisorPlaces(join(disk, "state/supervisor"));
  const supervisor = () => JSON.parse(readFileSync(self, "utf8").split("\n")[1] as string) as ProcessIdentity;
  await start();
  // A disk cannot be made read-only while a file on it is open for writing.
  mkdirSync(dirname(log), { recursive: true, mode: 0o700 });
  symlinkSync("/dev/null", log);
  servers.place(alloc);
  await reached("running");
  const task = await eventually("it runs", () => existsSync(join(folder, "runs")) && identify(Number(lines()[0])));
  rmSync(log);
  await eventually("the disk is read-only", () => spawnSync("mount", ["-o", "remount,ro", disk]).status === 0);
  try {
    process.kill(supervisor().pid, "SIGKILL");
    servers.place({ ...alloc, desiredStatus: "stop" });
    await reached("complete");
    expect([isSame(task), lines()[1]]).toEqual([false, "stopped"]);
  } finally {
    execFileSync("mount", ["-o", "remount,rw", disk]);
  }
  await eventually("the supervisor has recorded its identity", () => isSame(supervisor()));
  await vi.waitFor(() => once(createConnection(socket).end(), "close"));
});
