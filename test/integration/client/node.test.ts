import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Allocation, DisconnectStrategy, type Task, type TaskEvent, UpdateStrategy } from "#core/model";
import { empty } from "#core/schema";
import { type ClientConfig, ClientNode } from "#client/node";
import { identify, type ProcessIdentity } from "#client/process";
import { readChecked, writeChecked } from "#client/state";
import { supervisorPlaces } from "#client/supervisor";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  noRestarts,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

let config: ClientConfig;
let servers: RememberingServers;
let client: ClientNode;
let logger: MemoryLogger;
let lastId = 0;

beforeEach(async () => {
  config = clientConfig();
  servers = new RememberingServers();
  logger = new MemoryLogger();
  client = await open();
});

afterEach(async () => {
  await client.leave({ stopTasks: true, killTimeoutCapMs: 3000, deadlineMs: 5000, removeFiles: true });
  expect(existsSync(config.stateDirectory)).toBe(false);
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

const open = (): Promise<ClientNode> => startClient({ config, link: servers, logger });

const newId = (): string => `00000000-0000-4000-8000-${String(++lastId).padStart(12, "0")}`;

function place(type: "service" | "batch", tasks: readonly Task[], group = {}): Allocation {
  const allocation = allocationOf(newId(), jobOf(`job${lastId}`, type, tasks, group));
  servers.place(allocation);
  return allocation;
}

const leaveRunning = () => client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });

const reached = (allocation: Allocation, status: string) =>
  eventually(`${status}; log: ${logger.lines.join("\n")}`, () => {
    const update = servers.updates.get(allocation.id);
    return update?.clientStatus === status && update;
  });

const transcript = (
  update: { taskStates: Readonly<Record<string, { events: readonly TaskEvent[] | null }>> },
  task = "main",
) => (update.taskStates[task]?.events ?? []).map((event) => `${event.type}: ${event.displayMessage}`);

const file = (allocation: Allocation, path: string) =>
  readFileSync(join(config.allocDirectory, allocation.id, path), "utf8");

test("the node registers, receives its allocations, and becomes ready", async () => {
  await eventually("ready", () => servers.statuses.includes("ready"));
  const node = servers.nodes[0]!;
  expect(node.attributes).toMatchObject({ "kernel.name": "linux", "driver.raw_exec": "1" });
  expect(node.nodeResources?.cpu.cpuShares).toBe(4000);
  expect(node.nodeResources?.networks?.map((network) => network.ip)).toContain("127.0.0.1");
  expect(node.drivers?.["raw_exec"]).toMatchObject({ detected: true, healthy: true, healthDescription: "Healthy" });
});

test("a batch task runs to completion, and its output and files remain", async () => {
  const allocation = place("batch", [
    shellTask("main", "echo line one; echo oops >&2; printf 0123 > local/digits.txt"),
  ]);
  const update = await reached(allocation, "complete");
  expect(update.clientDescription).toBe("All tasks have completed");
  expect(transcript(update)).toEqual([
    "Received: Task received by client",
    "Task Setup: Building Task Directory",
    "Started: Task started by client",
    "Terminated: Exit Code: 0",
  ]);
  expect(file(allocation, "alloc/logs/main.stdout.0")).toBe("line one\n");
  expect(file(allocation, "alloc/logs/main.stderr.0")).toBe("oops\n");
  expect(file(allocation, "main/local/digits.txt")).toBe("0123");
});

test("a task has its variables, its ports and the node's attributes, but no secrets of the agent", async () => {
  const script =
    'echo "$NOMAD_ALLOC_NAME|$NOMAD_PORT_http|$NOMAD_ADDR_http|$FROM_NODE|$NOMAD_META_team|${GITHUB_TOKEN-none}|$1"';
  const task = shellTask("main", script, {
    env: { FROM_NODE: "${node.datacenter} ${meta.rack} ${attr.kernel.name} ${NOMAD_TASK_NAME}" },
    meta: { team: "core" },
    config: { command: "sh", args: ["-c", script, "sh", '${env["NOMAD_TASK_NAME"]}-${HOME_LESS}'] },
  });
  const allocation = place("batch", [task]);
  await reached(allocation, "complete");
  expect(file(allocation, "alloc/logs/main.stdout.0")).toBe(
    `job${lastId}.web[0]|21234|127.0.0.1:21234|dc1 r1 linux main|core|none|main-\${HOME_LESS}\n`,
  );
});

test("a failed task is not restarted if the policy does not allow it", async () => {
  const update = await reached(place("batch", [shellTask("main", "exit 3")]), "failed");
  expect(transcript(update).slice(-2)).toEqual([
    "Terminated: Exit Code: 3",
    "Not Restarting: Policy allows no restarts",
  ]);
  expect(update.taskStates["main"]).toMatchObject({ state: "dead", failed: true });
});

test("a task is restarted as often as its policy allows", async () => {
  const restartPolicy = { ...noRestarts, attempts: 1, intervalNs: 60e9, delayNs: 0.2e9 };
  const update = await reached(place("batch", [shellTask("main", "exit 1")], { restartPolicy }), "failed");
  expect(transcript(update).map((line) => line.replace(/\d+\.\d+ms/, "N"))).toEqual([
    "Received: Task received by client",
    "Task Setup: Building Task Directory",
    "Started: Task started by client",
    "Terminated: Exit Code: 1",
    "Restarting: Task restarting in N",
    "Started: Task started by client",
    "Terminated: Exit Code: 1",
    'Not Restarting: Exceeded allowed attempts 1 in interval 1m0s and mode is "fail"',
  ]);
  expect(update.taskStates["main"]?.restarts).toBe(1);
});

test("the error names a program that is missing or may not be executed", async () => {
  const missing = shellTask("main", "", { config: { command: "/bin/no-such-program" } });
  const update = await reached(place("batch", [missing]), "failed");
  expect(transcript(update).at(2)).toBe(
    'Driver Failure: failed to launch command with executor: rpc error: code = Unknown desc = binary "/bin/no-such-program" could not be found',
  );
  const plain = join(config.allocDirectory, "plain");
  writeFileSync(plain, "#!/bin/sh\n", { mode: 0o644 });
  const refused = await reached(place("batch", [shellTask("main", "", { config: { command: plain } })]), "failed");
  expect(transcript(refused).at(2)).toContain(`binary "${plain}" has no execute permission (mode 0644)`);
});

test("a stop interrupts a task, and kills it if it does not exit", async () => {
  const allocation = place("service", [shellTask("main", 'trap "" INT; echo up; sleep 900')]);
  await reached(allocation, "running");
  await eventually("up", () => file(allocation, "alloc/logs/main.stdout.0") === "up\n");
  servers.stop(allocation);
  const update = await reached(allocation, "complete");
  expect(transcript(update).slice(-3)).toEqual([
    "Killing: Sent interrupt. Waiting 1s before force killing",
    "Terminated: Exit Code: 137, Signal: 9",
    "Killed: Task successfully killed",
  ]);
});

test("an allocation whose job was purged is stopped, even by an agent that starts later", async () => {
  const script = "trap 'echo asked; exit 0' INT; echo up; while :; do sleep 0.05; done";
  const [first, second] = [
    place("service", [shellTask("main", script)]),
    place("service", [shellTask("main", script)]),
  ];
  for (const allocation of [first, second]) {
    await reached(allocation, "running");
    await eventually("up", () => file(allocation, "alloc/logs/main.stdout.0") === "up\n");
  }
  servers.stop({ ...first, job: null });
  await reached(first, "complete");
  expect(file(first, "alloc/logs/main.stdout.0")).toBe("up\nasked\n");

  // The job is missing in an update that does not stop the allocation. Then the agent restarts.
  servers.place({ ...second, job: null, modifyIndex: 7 });
  await leaveRunning();
  client = await open();
  servers.stop({ ...second, job: null });
  await reached(second, "complete");
  expect(file(second, "alloc/logs/main.stdout.0")).toBe("up\nasked\n");
});

test("an update without changes for the node writes nothing to disk", async () => {
  const allocation = place("service", [shellTask("main", "exec sleep 900")]);
  const update = await reached(allocation, "running");
  const stored = join(config.stateDirectory, "allocs", `${allocation.id}.alloc.json`);
  const writes = () => [stored, stored.replace(".alloc.", ".progress.")].map((path) => statSync(path).ctimeMs);
  const before = writes();
  const { clientStatus, clientDescription, taskStates } = update;
  const reported = { clientStatus, clientDescription, taskStates, modifyIndex: 99, modifyTimeMs: 99 };
  servers.place({ ...structuredClone(allocation), ...reported });
  await reached(place("batch", [shellTask("main", "true")]), "complete");
  expect(writes()).toEqual(before);
  servers.place({ ...allocation, ...reported, desiredStatus: "stop" });
  await reached(allocation, "complete");
  expect(writes()).not.toEqual(before);
});

test("the node stays responsive while it stores many allocations of a large job", async () => {
  const job = { ...jobOf("large", "batch", [shellTask("main", "true")]), meta: { text: "x".repeat(1_000_000) } };
  const folder = join(config.stateDirectory, "allocs");
  const stored = (): number => readdirSync(folder).filter((name) => name.endsWith(".alloc.json")).length;
  // The allocations are stopped already, so that the tasks themselves take no time.
  const stopped = { desiredStatus: "stop" } as const;
  // The count must be high. A fast machine stores a few dozen allocations in one time slice, without yielding.
  const count = 300;
  servers.place(...Array.from({ length: count }, () => allocationOf(newId(), job, stopped)));
  await eventually("a part is stored", () => stored() > 0 && stored() < count);
  await eventually("everything is stored", () => stored() === count);
});

test("tasks run in the order of their lifecycle, and all stop when the leader task exits", async () => {
  const append = (name: string, rest = "") => `echo ${name} >> ../alloc/data/order; ${rest}`;
  const hook = (name: string, stage: string, sidecar = false) =>
    shellTask(name, append(name, sidecar ? "exec sleep 900" : ""), { lifecycle: { hook: stage, sidecar } });
  const allocation = place("batch", [
    shellTask("main", append("main", "sleep 0.4"), { leader: true }),
    hook("after", "poststop"),
    hook("before", "prestart"),
    hook("beside", "prestart", true),
    hook("then", "poststart"),
  ]);
  const update = await reached(allocation, "complete");
  expect(file(allocation, "alloc/data/order").trim().split("\n").toSorted()).toEqual([
    "after",
    "before",
    "beside",
    "main",
    "then",
  ]);
  expect(file(allocation, "alloc/data/order").trim().split("\n").at(-1)).toBe("after");
  expect(transcript(update, "beside")).toContain("Leader Task Dead: Leader Task in Group dead");
});

test("an allocation of a deployment is healthy once it has run long enough, and unhealthy when it fails", async () => {
  const update = empty(UpdateStrategy, { minHealthyTimeNs: 3e8, healthyDeadlineNs: 60e9, healthCheck: "checks" });
  const placeIn = (script: string): Allocation => {
    const job = jobOf(`job${lastId}`, "service", [shellTask("main", script)], { update });
    const allocation = allocationOf(newId(), job, { deploymentId: newId() });
    servers.place(allocation);
    return allocation;
  };
  const healthOf = (allocation: Allocation) =>
    eventually("health", () => servers.updates.get(allocation.id)?.deploymentStatus ?? undefined);
  expect(await healthOf(placeIn("exec sleep 900"))).toMatchObject({ healthy: true });
  expect(await healthOf(placeIn("exit 1"))).toMatchObject({ healthy: false });
});

test("an unsupported feature fails the task, and the error names the feature and where it is used", async () => {
  const task = shellTask("main", "true", {
    resources: { ...shellTask("main", "true").resources, secretsMb: 1 } as Task["resources"],
  });
  const update = await reached(place("service", [task]), "failed");
  expect(transcript(update).at(-1)).toBe(
    `Failed Validation: this version does not act on resources.secrets (job "job${lastId}", group "web", task "main")`,
  );
});

test("a task is refused if its name would not give it a folder of its own", async () => {
  for (const name of ["..", ".", "alloc", "a/b", "../elsewhere"]) {
    const ephemeralDisk = { sticky: true, migrate: false, sizeMb: 300 };
    const previous = place("batch", [shellTask(name, "true")], { ephemeralDisk });
    const update = await reached(previous, "failed");
    expect(transcript(update, name).at(-1)).toContain(`a task cannot be named ${JSON.stringify(name)}`);
    const next = allocationOf(newId(), previous.job!, { previousAllocation: previous.id });
    servers.place(next);
    await reached(next, "failed");
  }
  expect(readdirSync(config.allocDirectory)).toEqual([]);
});

test("a restarted agent finds its tasks running with the same pid", async () => {
  const allocation = place("service", [shellTask("main", "echo $$; exec sleep 900")]);
  await reached(allocation, "running");
  const pid = await eventually("pid", () => Number(file(allocation, "alloc/logs/main.stdout.0")));
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  process.kill(pid, 0);
  client = await open();
  process.kill(pid, 0);
  await eventually("still running", () => servers.updates.get(allocation.id)?.clientStatus === "running");
  expect(servers.nodes.at(-1)?.id).toBe(servers.nodes[0]?.id);
  process.kill(pid, "SIGTERM");
  const update = await reached(allocation, "failed");
  expect(transcript(update)).toContain("Terminated: Exit Code: 143");
});

test("a task continues if its driver was switched off, and is not started again (CVE-2019-15928)", async () => {
  const allocation = place("service", [shellTask("main", "echo $$; exec sleep 900")]);
  await reached(allocation, "running");
  const pid = await eventually("pid", () => Number(file(allocation, "alloc/logs/main.stdout.0")));
  await leaveRunning();
  config = { ...config, plugins: { raw_exec: { enabled: false } } };
  client = await open();
  await reached(allocation, "running");
  expect(identify(pid)?.pid).toBe(pid);
  client.allocations.get(allocation.id)?.restart("main");
  const update = await reached(allocation, "failed");
  expect(transcript(update).at(-1)).toBe('Failed Validation: driver "raw_exec" is not available on this node');
});

test("a task whose machine was restarted runs again, even if its policy allows no restarts", async () => {
  const restartPolicy = { ...noRestarts, delayNs: 1e6 };
  const allocation = place("service", [shellTask("main", "echo $$; exec sleep 900")], { restartPolicy });
  await reached(allocation, "running");
  const pids = () => file(allocation, "alloc/logs/main.stdout.0").trim().split("\n").map(Number);
  const first = await eventually("pid", () => pids()[0]);
  await leaveRunning();
  endBoot(first);
  client = await open();
  await eventually("a second run", () => pids().length === 2);
  const update = await reached(allocation, "running");
  expect(transcript(update)).toContain(
    'Terminated: Exit Code: unknown, Exit Message: "the machine was restarted, and the exit status of the task is lost"',
  );
});

/** Simulates a reboot while a task runs: kills the processes, and gives the run's record an earlier boot id. */
function endBoot(taskPid: number): void {
  const places = supervisorPlaces(join(config.stateDirectory, "supervisor"));
  const record = join(places.runs, readdirSync(places.runs).find((name) => name.endsWith(".json")) as string);
  const supervisor = bodyOf(places.self) as ProcessIdentity;
  const run = bodyOf(record) as { shell: ProcessIdentity };
  for (const pid of [supervisor.pid, run.shell.pid, taskPid]) process.kill(pid, "SIGKILL");
  writeChecked(record, 1, { ...run, boot: "an earlier boot" });
}

function bodyOf(path: string): unknown {
  const read = readChecked(path, { current: 1, oldest: 1 });
  if (!read.ok || read.value === undefined) throw new Error(`${path} cannot be read`);
  return read.value.body;
}

test("a process that belongs to no allocation is terminated", async () => {
  const allocation = place("service", [shellTask("main", "echo $$; exec sleep 900")]);
  await reached(allocation, "running");
  const pid = await eventually("pid", () => Number(file(allocation, "alloc/logs/main.stdout.0")));
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  rmSync(join(config.stateDirectory, "allocs"), { recursive: true });
  servers = new RememberingServers();
  client = await open();
  await eventually("the process has ended", () => identify(pid) === undefined);
});

test.each([1, 2])("run %i of a task is found again even if its state file is damaged", async (run) => {
  const allocation = place("service", [shellTask("main", "echo $$; exec sleep 900")]);
  const pids = () => file(allocation, "alloc/logs/main.stdout.0").split("\n").slice(0, -1).map(Number);
  await reached(allocation, "running");
  await eventually("the first pid", () => pids().length === 1);
  if (run === 2) client.commands.restart(allocation.id, "main", false);
  const before = await eventually("the last pid", () => pids().length === run && pids());
  await leaveRunning();
  const progress = join(config.stateDirectory, "allocs", `${allocation.id}.progress.json`);
  writeFileSync(progress, "half a fi");
  servers.updates.clear();
  client = await open();
  await reached(allocation, "running");
  expect(client.allocations.get(allocation.id)?.liveTasks()[0]?.runId.at(-1)).toBe(String(run));
  expect([identify(before.at(-1)!)?.pid, pids()]).toEqual([before.at(-1), before]);
  expect(existsSync(`${progress}.unreadable`)).toBe(true);
});

test("the state of a newer version is refused and not changed", async () => {
  const allocation = place("service", [shellTask("main", "echo $$; exec sleep 900")]);
  await reached(allocation, "running");
  const pid = await eventually("pid", () => Number(file(allocation, "alloc/logs/main.stdout.0")));
  await leaveRunning();
  const progress = join(config.stateDirectory, "allocs", `${allocation.id}.progress.json`);
  const before = readFileSync(progress, "utf8");
  writeFileSync(progress, before.replace(/"version":\d+/, '"version":99'));
  await expect(open()).rejects.toThrow(`${progress} has version 99; this program reads 1 to 2`);
  expect(identify(pid)?.pid).toBe(pid);
  writeFileSync(progress, before);
  client = await open();
  await reached(allocation, "running");
});

test("an exit that happened while no agent was running is reported", async () => {
  const allocation = place("batch", [shellTask("main", "sleep 0.5; exit 7")]);
  await reached(allocation, "running");
  await client.leave({ stopTasks: false, killTimeoutCapMs: 0, deadlineMs: 0, removeFiles: false });
  await new Promise((resolve) => setTimeout(resolve, 800));
  client = await open();
  const update = await reached(allocation, "failed");
  expect(transcript(update)).toContain("Terminated: Exit Code: 7");
});

/**
 * Checks that the node reported the end of the allocation before it said that it is ready. That report may precede the
 * registration, but the node must also send a report after the registration, even if it is empty.
 */
function expectReportBeforeReady({ id }: Allocation): void {
  const calls = servers.calls.slice(0, servers.calls.indexOf("heartbeat ready"));
  expect(calls).toContain(`report ${id} complete`);
  const sinceRegistration = calls.slice(calls.lastIndexOf("register") + 1);
  expect(calls).toContain("register");
  expect(sinceRegistration.filter((call) => call.startsWith("report"))).not.toEqual([]);
}

test("a disconnected node reports which tasks have ended before it says that it is ready", async () => {
  const flag = join(config.allocDirectory, "go");
  const allocation = place("batch", [shellTask("main", `while [ ! -e ${flag} ]; do sleep 0.02; done`)]);
  await reached(allocation, "running");
  const isDone = () => client.allocations.get(allocation.id)?.isDone;
  servers.isAway = true;
  servers.calls.length = 0;
  await eventually("the node notices", () => logger.lines.some((line) => line.includes("heartbeat failed")));
  writeFileSync(flag, "");
  await eventually("it has ended", isDone);
  servers.isAway = false;
  await eventually("ready", () => servers.calls.includes("heartbeat ready"));
  expectReportBeforeReady(allocation);
});

test("a restarted agent reports which tasks have ended before it says that its node is ready", async () => {
  const flag = join(config.allocDirectory, "go");
  const allocation = place("batch", [shellTask("main", `while [ ! -e ${flag} ]; do sleep 0.02; done; echo over`)]);
  await reached(allocation, "running");
  await leaveRunning();
  writeFileSync(flag, "");
  await eventually("it has ended", () => file(allocation, "alloc/logs/main.stdout.0") === "over\n");
  servers.calls.length = 0;
  client = await open();
  await eventually("ready", () => servers.calls.includes("heartbeat ready"));
  expectReportBeforeReady(allocation);
});

test("a report is repeated if the servers list an allocation in an older state", async () => {
  const allocation = place("batch", [shellTask("main", "true")]);
  await reached(allocation, "complete");
  servers.updates.clear();
  servers.list();
  await reached(allocation, "complete");
});

test("a replacement waits until the allocation that it replaces has ended", async () => {
  const first = place("service", [shellTask("main", 'trap "sleep 0.5; exit 0" INT; while :; do sleep 0.05; done')]);
  await reached(first, "running");
  const second = allocationOf(newId(), jobOf("next", "service", [shellTask("main", "exec sleep 900")]), {
    previousAllocation: first.id,
  });
  servers.place({ ...first, desiredStatus: "stop" }, second);
  await reached(second, "running");
  const order = servers.history.map(
    (update) => `${update.id === first.id ? "first" : "second"} ${update.clientStatus}`,
  );
  expect(order.indexOf("first complete")).toBeLessThan(order.indexOf("second running"));
});

test("a replacement receives the data of a sticky disk", async () => {
  const ephemeralDisk = { sticky: true, migrate: false, sizeMb: 300 };
  const write = shellTask("main", "echo kept > ../alloc/data/shared; echo mine > local/own");
  const first = place("batch", [write], { ephemeralDisk });
  await reached(first, "complete");
  const read = jobOf("next", "batch", [shellTask("main", "cat ../alloc/data/shared local/own")], { ephemeralDisk });
  const second = allocationOf(newId(), read, { previousAllocation: first.id });
  servers.place(second);
  await reached(second, "complete");
  expect(file(second, "alloc/logs/main.stdout.0")).toBe("kept\nmine\n");
});

test("an allocation that the servers have removed is deleted once it has ended", async () => {
  const allocation = place("batch", [shellTask("main", "true")]);
  await reached(allocation, "complete");
  servers.remove(allocation.id);
  await eventually("removed", () => !existsSync(join(config.allocDirectory, allocation.id)));
});

const limited = (seconds: number) => ({
  disconnect: empty(DisconnectStrategy, { stopOnClientAfterNs: seconds * 1e9, replace: true }),
});

test("an allocation with stop_on_client_after stops when no server answers, and counts as lost", async () => {
  const limitedOne = place("batch", [shellTask("main", "exec sleep 900")], limited(2));
  const other = place("batch", [shellTask("main", "exec sleep 900")]);
  await reached(limitedOne, "running");
  await reached(other, "running");
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  expect(client.allocations.get(limitedOne.id)?.isDone).toBe(false);
  servers.isAway = true;
  await eventually("it has stopped", () => client.allocations.get(limitedOne.id)?.isDone);
  expect(client.allocations.get(other.id)?.isDone).toBe(false);
  servers.isAway = false;
  await reached(limitedOne, "lost");
});

test("the timeout of stop_on_client_after keeps running while no agent runs", async () => {
  const allocation = place("service", [shellTask("main", "exec sleep 900")], limited(3));
  await reached(allocation, "running");
  await leaveRunning();
  servers.isAway = true;
  client = await open();
  expect(client.allocations.get(allocation.id)?.isStopping).toBe(false);
  await leaveRunning();
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  client = await open();
  expect(client.allocations.get(allocation.id)?.isStopping).toBe(true);
  await eventually("it has stopped", () => client.allocations.get(allocation.id)?.isDone);
  servers.isAway = false;
  await reached(allocation, "lost");
});
