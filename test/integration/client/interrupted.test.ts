/** These tests simulate an agent that was killed between two writes, by putting its files into that state. */
import { existsSync, fsyncSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type FileHandle, open as openFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { Allocation, Task } from "#core/model";
import { canCreateCgroups } from "#client/cgroup";
import { type ClientConfig, ClientNode } from "#client/node";
import { identify } from "#client/process";
import { writeChecked } from "#client/state";
import { SupervisorLink } from "#client/supervisor";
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

let config: ClientConfig;
let servers: RememberingServers;
let logger: MemoryLogger;
let client: ClientNode;

beforeEach(async () => {
  config = clientConfig();
  servers = new RememberingServers();
  logger = new MemoryLogger();
  client = await open();
});

afterEach(async () => {
  await client.leave({ stopTasks: true, killTimeoutCapMs: 1000, deadlineMs: 5000, removeFiles: true });
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

const open = (): Promise<ClientNode> => startClient({ config, link: servers, logger });
const leaveRunning = () => client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
const newId = (number: number): string => `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
const stateFile = ({ id }: Allocation, kind: string) => join(config.stateDirectory, "allocs", `${id}.${kind}.json`);

const reached = ({ id }: Allocation, status: string) =>
  eventually(`${id} ${status}; log: ${logger.lines.join("\n")}`, () => {
    const update = servers.updates.get(id);
    return update?.clientStatus === status && update;
  });

/** Runs a short job. When it is complete, the node has handled everything that it was sent before. */
async function runProbe(): Promise<void> {
  const probe = allocationOf(newId(999), jobOf("probe", "batch", [shellTask("main", "true")]));
  servers.place(probe);
  await reached(probe, "complete");
}

/** Returns a list that always contains the inodes that had been synced when the latest report arrived. */
async function syncedAtReport(): Promise<readonly number[]> {
  await using handle = await openFile(config.stateDirectory);
  const [synced, atReport]: [number[], number[]] = [[], []];
  const spy = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, "sync");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: FileHandle) {
    fsyncSync(this.fd);
    synced.push((await this.stat()).ino);
  });
  servers.onUpdate = () => void atReport.push(...synced.splice(0));
  return atReport;
}

test("an allocation is synced with its job, its progress and their folders before its end is reported", async () => {
  const synced = await syncedAtReport();
  const allocation = allocationOf(newId(1), jobOf("once", "batch", [shellTask("main", "true")]));
  servers.place(allocation);
  await reached(allocation, "complete");
  const jobs = join(config.stateDirectory, "jobs");
  const job = join(jobs, readdirSync(jobs).find((name) => name.endsWith(".job.json")) as string);
  const files = [job, stateFile(allocation, "alloc"), stateFile(allocation, "progress")];
  for (const path of [...files, ...files.map(dirname)]) expect(synced, path).toContain(statSync(path).ino);
});

test("the end of a task is synced before it is reported, even if its allocation still runs", async () => {
  const synced = await syncedAtReport();
  const tasks = [shellTask("short", "true"), shellTask("long", "exec sleep 900")];
  const allocation = allocationOf(newId(1), jobOf("both", "batch", tasks));
  servers.place(allocation);
  await eventually("one task has ended", () => stateOf(allocation, "short")?.state === "dead");
  expect(synced).toContain(statSync(stateFile(allocation, "alloc")).ino);
});

test("a finished allocation with a damaged state does not run again", async () => {
  const output = join(dirname(config.stateDirectory), "runs");
  const allocation = allocationOf(newId(1), jobOf("once", "batch", [shellTask("main", `echo run >>${output}`)]));
  servers.place(allocation);
  await reached(allocation, "complete");
  servers.place({ ...allocation, clientStatus: "complete" });
  await leaveRunning();
  // A power failure can leave a recently written file empty.
  writeFileSync(stateFile(allocation, "progress"), "");
  client = await open();
  await runProbe();
  expect(readFileSync(output, "utf8")).toEqual("run\n");
});

test.each([
  ["complete", 0],
  ["failed", 1],
])("an allocation that the servers list as %s does not run again if its end was not stored", async (status, code) => {
  const folder = dirname(config.stateDirectory);
  const script = `echo run >>${folder}/runs; while [ ! -e ${folder}/go ]; do sleep 0.05; done; exit ${code}`;
  const restartPolicy = { attempts: 1, intervalNs: 60e9, delayNs: 1e9, mode: "fail", renderTemplates: false };
  const allocation = allocationOf(newId(1), jobOf("once", "batch", [shellTask("main", script)], { restartPolicy }));
  servers.place(allocation);
  await reached(allocation, "running");
  const earlier = readFileSync(stateFile(allocation, "progress"));
  writeFileSync(join(folder, "go"), "");
  const { clientStatus } = await reached(allocation, status);
  const runs = readFileSync(join(folder, "runs"), "utf8");
  const records = join(config.stateDirectory, "supervisor", "runs");
  await eventually("the run is released", () => readdirSync(records).length === 0);
  await leaveRunning();
  // A power failure can undo the latest changes to a file, even after the node has reported them to the servers.
  writeFileSync(stateFile(allocation, "progress"), earlier);
  servers.place({ ...allocation, clientStatus });
  servers.updates.clear();
  client = await open();
  await eventually(
    "its task has ended",
    () => servers.updates.get(allocation.id)?.taskStates?.["main"]?.state === "dead",
  );
  expect(readFileSync(join(folder, "runs"), "utf8")).toEqual(runs);
  expect(servers.updates.get(allocation.id)?.clientStatus).toBe(status);
});

test("a stop that was stored but not yet carried out is completed by the next agent", async () => {
  const allocation = allocationOf(
    newId(1),
    jobOf("lasting", "service", [shellTask("main", "echo $$; exec sleep 900")]),
  );
  servers.place(allocation);
  await reached(allocation, "running");
  const log = join(config.allocDirectory, allocation.id, "alloc/logs/main.stdout.0");
  const pid = await eventually("its pid", () => existsSync(log) && Number(readFileSync(log, "utf8")));
  await leaveRunning();
  const stored = readFileSync(stateFile(allocation, "alloc"), "utf8").split("\n")[1] as string;
  writeChecked(stateFile(allocation, "alloc"), 1, { ...(JSON.parse(stored) as Allocation), desiredStatus: "stop" });
  servers.stop(allocation);
  client = await open();
  await runProbe();
  await eventually("the task has ended", () => identify(pid) === undefined);
});

/** Starts a service, and leaves it running without an agent. */
async function leaveService(): Promise<{ allocation: Allocation; pid: number }> {
  const job = jobOf("lasting", "service", [shellTask("main", "echo $$; exec sleep 900")]);
  const allocation = allocationOf(newId(1), job);
  servers.place(allocation);
  await reached(allocation, "running");
  const log = join(config.allocDirectory, allocation.id, "alloc/logs/main.stdout.0");
  const pid = await eventually("its pid", () => existsSync(log) && Number(readFileSync(log, "utf8")));
  await leaveRunning();
  return { allocation, pid };
}

test.each(["damaged", "missing"])("a task keeps running if the stored allocation is %s", async (how) => {
  const { allocation, pid } = await leaveService();
  if (how === "missing") rmSync(stateFile(allocation, "alloc"));
  else writeFileSync(stateFile(allocation, "alloc"), "half a fi");
  client = await open();
  await runProbe();
  expect(identify(pid)?.pid).toBe(pid);
});

test("an allocation that the node has lost starts again after its old task has been stopped", async () => {
  const { allocation, pid } = await leaveService();
  for (const kind of ["alloc", "copy"]) rmSync(stateFile(allocation, kind));
  // The list of the servers arrives while the supervisor still has the old run.
  const signal = Reflect.get(SupervisorLink.prototype, "signal");
  const spy = vi.spyOn(SupervisorLink.prototype, "signal");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: SupervisorLink, ...parameters) {
    await eventually("the start is requested", () => start.mock.calls.length > 0);
    return signal.apply(this, parameters);
  });
  const start = vi.spyOn(SupervisorLink.prototype, "start");
  onTestFinished(() => start.mockRestore());
  client = await open();
  const started = await eventually("the start has been answered", () => start.mock.settledResults[0]?.value);
  expect(started).toMatchObject({ ok: true, value: { pid: expect.toSatisfy((other) => other !== pid) as number } });
  expect(identify(pid)).toBeUndefined();
});

test.each(["", "exec sleep 900"])("finished tasks do not run again if the progress is damaged (%j)", async (rest) => {
  const output = join(dirname(config.stateDirectory), "runs");
  const tasks = [shellTask("short", `echo run >>${output}`), shellTask("other", rest)];
  const allocation = allocationOf(newId(1), jobOf("once", "batch", tasks));
  const states = () => ["short", "other"].map((task) => stateOf(allocation, task)?.state).join();
  const isSettled = () => states() === (rest === "" ? "dead,dead" : "dead,running");
  servers.place(allocation);
  await eventually("the short tasks have ended", isSettled);
  await leaveRunning();
  writeFileSync(stateFile(allocation, "progress"), "half a fi");
  servers.updates.clear();
  client = await open();
  await eventually("the states are as before", isSettled);
  expect(readFileSync(output, "utf8")).toEqual("run\n");
});

test("a machine that has become a new node stops the tasks of the old one", async () => {
  const { pid } = await leaveService();
  rmSync(join(config.stateDirectory, "node.json"));
  servers = new RememberingServers();
  servers.lease = { ...servers.lease, known: false };
  client = await open();
  await eventually("the node is ready", () => client.isReady);
  expect(client.node.statusDescription).toBe("");
  await eventually("the task has ended", () => identify(pid) === undefined);
});

test.runIf(process.getuid?.() === 0 && canCreateCgroups())(
  "a task that the supervisor no longer knows does not keep running beside its next run",
  async () => {
    const { allocation, pid } = await leaveService();
    const directory = join(config.stateDirectory, "supervisor");
    new SupervisorLink({ directory, timers: realTimers, logger }).end();
    rmSync(directory, { recursive: true });
    onTestFinished(() => void (identify(pid) && process.kill(pid)));
    client = await open();
    await eventually("the run counts as ended", () => stateOf(allocation, "main")?.state !== "running");
    await eventually("its process has ended", () => identify(pid) === undefined);
  },
);

test("an allocation whose state cannot be removed is collected later", async () => {
  await runProbe();
  await eventually("it can be collected", () => client.allocations.endedIds.length === 1);
  const copy = join(config.stateDirectory, "allocs", `${newId(999)}.copy.json`);
  rmSync(copy);
  mkdirSync(copy);
  expect(await client.garbage.collectAll()).toBe(0);
  rmSync(copy, { recursive: true });
  expect(await client.garbage.collectAll()).toBe(1);
});

const UNTIL_GO = "while [ ! -e go ]; do sleep 0.05; done";

/** Lets the servers give up on a batch allocation while no agent runs. Its task ends when the file `go` exists. */
async function loseWhileAway(...others: Task[]): Promise<{ readonly allocation: Allocation; readonly go: string }> {
  const allocation = allocationOf(newId(1), jobOf("once", "batch", [shellTask("main", UNTIL_GO), ...others]));
  servers.place(allocation);
  await reached(allocation, "running");
  await leaveRunning();
  servers.place({ ...allocation, desiredStatus: "stop", clientStatus: "lost" });
  return { allocation, go: join(config.allocDirectory, allocation.id, "main", "go") };
}

/** Starts an agent that learns of the fate of its tasks only after the servers have sent their list. */
async function openWithLateRecovery({ id }: Allocation): Promise<void> {
  const attach = Reflect.get(SupervisorLink.prototype, "attach");
  const spy = vi.spyOn(SupervisorLink.prototype, "attach");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: SupervisorLink, ...parameters) {
    await eventually("the list has arrived", () => client.allocations.get(id)?.isWanted === false);
    return attach.apply(this, parameters);
  });
  client = await open();
}

/** Lets the only running task end while no agent runs. */
async function finishUnseen(go: string): Promise<void> {
  const link = new SupervisorLink({ directory: join(config.stateDirectory, "supervisor"), timers: realTimers, logger });
  await new Promise((exited) => {
    void link.attach(link.runIds[0] ?? "", { exited }).then(() => writeFileSync(go, ""));
  });
  link.close();
}

test("lost batch work that finished while no agent ran is reported as complete", async () => {
  const { allocation, go } = await loseWhileAway();
  await finishUnseen(go);
  await openWithLateRecovery(allocation);
  await eventually("the node is ready", () => client.isReady);
  expect(servers.updates.get(allocation.id)?.clientStatus).toBe("complete");
});

test("lost batch work that still runs is stopped once it has been recovered", async () => {
  const { allocation } = await loseWhileAway();
  await openWithLateRecovery(allocation);
  await reached(allocation, "lost");
  expect(client.allocations.get(allocation.id)?.liveTasks()).toEqual([]);
});

test("an agent does not report lost work as running while it waits for the list of the servers", async () => {
  const { allocation } = await loseWhileAway();
  const list = servers.list.bind(servers);
  vi.spyOn(servers, "list").mockImplementation(() => void setTimeout(list, 600));
  servers.history.length = 0;
  client = await open();
  await reached(allocation, "lost");
  expect(servers.history.map(({ clientStatus }) => clientStatus)).toEqual(["lost"]);
});

const hookTask = (hook: "poststart" | "poststop") => shellTask(hook, UNTIL_GO, { lifecycle: { hook, sidecar: false } });
const stateOf = ({ id }: Allocation, task: string) => servers.updates.get(id)?.taskStates?.[task];

/** Waits until a task runs, and lets it end. */
async function release(allocation: Allocation, task: string): Promise<void> {
  await eventually(`${task} runs`, () => stateOf(allocation, task)?.state === "running");
  writeFileSync(join(config.allocDirectory, allocation.id, task, "go"), "");
  await eventually(`${task} has ended`, () => stateOf(allocation, task)?.state === "dead");
}

test("lost batch work that finished while no agent ran is reported before its poststop task ends", async () => {
  const { allocation, go } = await loseWhileAway(hookTask("poststop"));
  await finishUnseen(go);
  await openWithLateRecovery(allocation);
  await eventually("the node is ready", () => client.isReady);
  expect(stateOf(allocation, "main")?.state).toBe("dead");
  await release(allocation, "poststop");
  expect(servers.updates.get(allocation.id)?.clientStatus).toBe("complete");
});

test.each(["poststart", "poststop"] as const)(
  "a node that was cut off reports finished work again before it is ready, and lets its %s task end",
  async (hook) => {
    const allocation = allocationOf(newId(1), jobOf("once", "batch", [shellTask("main", UNTIL_GO), hookTask(hook)]));
    servers.place(allocation);
    await release(allocation, "main");
    await eventually("the hook runs", () => stateOf(allocation, hook)?.state === "running");
    servers.isAway = true;
    await eventually("the node has noticed", () => !client.isReady);
    servers.updates.clear();
    servers.isAway = false;
    await eventually("the node is ready", () => client.isReady);
    expect(stateOf(allocation, "main")?.state).toBe("dead");
    servers.place({ ...allocation, desiredStatus: "stop", clientStatus: "lost" });
    servers.place({ ...allocation, clientStatus: "complete" });
    await runProbe();
    await release(allocation, hook);
    expect(stateOf(allocation, hook)?.events?.map(({ type }) => type)).not.toContain("Killing");
    expect(servers.updates.get(allocation.id)?.clientStatus).toBe("complete");
  },
);
