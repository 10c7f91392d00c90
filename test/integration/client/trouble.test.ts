import { type ChildProcess, execFileSync, fork, spawnSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { Job } from "#core/model";
import { type ClientConfig, ClientNode, defaultGarbage, reapLeftovers, stopTasks } from "#client/node";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { supervisorPlaces } from "#client/supervisor";
import {
  allocationOf,
  clientConfig,
  eventually,
  jobOf,
  MemoryLogger,
  openClient,
  realTimers,
  RememberingServers,
  shellTask,
  startClient,
} from "#test/clients";

const HOST = join(import.meta.dirname, "../../../dist/test/clients/main.js");
const isRoot = process.getuid?.() === 0;
const cleanups: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

const newId = (number: number): string => `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;

async function open(
  servers: RememberingServers,
  changes: Partial<ClientConfig> = {},
  logger = new MemoryLogger(),
): Promise<ClientNode> {
  const own = clientConfig();
  const config = { ...own, ...changes };
  const client = await startClient({ config, link: servers, logger });
  cleanups.push(async () => {
    await client.leave({ stopTasks: true, killTimeoutCapMs: 1000, deadlineMs: 5000, removeFiles: true });
    for (const { stateDirectory } of [own, config]) rmSync(dirname(stateDirectory), { recursive: true, force: true });
  });
  return client;
}

const reached = (servers: RememberingServers, id: string, status: string) =>
  eventually(`${id} ${status}`, () => {
    const update = servers.updates.get(id);
    return update?.clientStatus === status && update;
  });

function smallDisk(options = "size=16m"): string {
  const folder = mkdtempSync(join(tmpdir(), "drover-small-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", options, "tmpfs", folder]);
  cleanups.push(async () => {
    // A supervisor that is about to exit may still have its log file open.
    await eventually("the disk is free", () => spawnSync("umount", [folder]).status === 0);
    rmSync(folder, { recursive: true });
  });
  return folder;
}

test("the oldest finished allocations are removed if there are too many", async () => {
  const servers = new RememberingServers();
  const client = await open(servers, {
    garbage: { ...defaultGarbage, maxAllocs: 2, diskUsagePercent: 100, inodeUsagePercent: 100 },
  });
  for (const number of [1, 2, 3, 4]) {
    servers.place(allocationOf(newId(number), jobOf(`job${number}`, "batch", [shellTask("main", "true")])));
    await reached(servers, newId(number), "complete");
  }
  expect(await client.garbage.collect()).toBe(2);
  expect([1, 2, 3, 4].map((number) => client.allocations.get(newId(number)) !== undefined)).toEqual([
    false,
    false,
    true,
    true,
  ]);
  expect(await client.garbage.collectAll()).toBe(2);
  expect(client.allocations.size).toBe(0);
});

test("a finished allocation is not removed before the servers know that it has ended", async () => {
  const servers = new RememberingServers();
  const client = await open(servers, { garbage: { ...defaultGarbage, maxAllocs: 0 } });
  await eventually("ready", () => servers.statuses.includes("ready"));
  servers.isAway = true;
  servers.place(allocationOf(newId(1), jobOf("job", "batch", [shellTask("main", "true")])));
  const runner = await eventually("it begins", () => client.allocations.get(newId(1)));
  await eventually("it has ended", () => runner.isDone);
  expect([await client.garbage.collect(), await client.garbage.collectAll()]).toEqual([0, 0]);
  expect((await client.commands.collect(newId(1))).ok).toBe(false);
  servers.isAway = false;
  servers.list();
  await reached(servers, newId(1), "complete");
  expect(client.allocations.get(newId(1))).toBe(runner);
  await eventually("it can be removed", () => client.allocations.endedIds.length === 1);
  expect(await client.garbage.collect()).toBe(1);
});

test("removeTree also removes folders that their owner cannot write to", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-locked-"));
  const tasks = join(import.meta.dirname, "../../../dist/services/client/task/mod.js");
  const make = 'mkdir -p "$0/top/a/b" "$0/top/c"; touch "$0/top/a/b/file"; chmod -R a-w "$0/top"; chmod 0 "$0/top/c"';
  const remove = `(await import(${JSON.stringify(tasks)})).removeTree(${JSON.stringify(join(folder, "top"))})`;
  chmodSync(folder, 0o777);
  // Root may change every folder, so this runs as another user.
  const user = isRoot ? ["setpriv", "--reuid=nobody", "--clear-groups"] : ["env"];
  const run = (...words: string[]) => execFileSync(user[0]!, [...user.slice(1), ...words]);
  run("/bin/sh", "-c", make, folder);
  run(process.execPath, "--input-type=module", "-e", `await ${remove}`);
  expect(readdirSync(folder)).toEqual([]);
  rmSync(folder, { recursive: true });
});

test.each([
  ["killed", "exec sleep 900", "running", "lost"],
  ["finished", "true", "complete", "complete"],
] as const)("a restored region is told how a %s batch task really ended", async (_, script, before, after) => {
  const servers = new RememberingServers();
  const client = await open(servers);
  const job = jobOf("job", "batch", [shellTask("main", script)]);
  const allocation = allocationOf(newId(1), job, { clientStatus: "running" });
  servers.place(allocation);
  await reached(servers, newId(1), before);
  servers.stop(allocation);
  await eventually("it is stopped", () => client.allocations.get(newId(1))?.isWanted === false);
  await reached(servers, newId(1), "complete");
  servers.updates.clear();
  servers.place(allocation);
  servers.list();
  expect((await eventually("it is reported again", () => servers.updates.get(newId(1)))).clientStatus).toBe(after);
  const changed = [{ ...allocation, clientStatus: "complete" as const }];
  await client.allocations.apply({ index: 100, isFull: false, regionId: servers.regionId, changed, removed: [] });
  expect(client.allocations.get(newId(1))?.report.status.status).toBe(after);
});

test("a running allocation is never removed", async () => {
  const servers = new RememberingServers();
  const client = await open(servers, { garbage: { ...defaultGarbage, maxAllocs: 0 } });
  servers.place(allocationOf(newId(1), jobOf("job", "service", [shellTask("main", "exec sleep 900")])));
  await reached(servers, newId(1), "running");
  expect(await client.garbage.collect()).toBe(0);
  expect((await client.commands.collect(newId(1))).ok).toBe(false);
});

test("reports arrive once the servers can be reached again", async () => {
  const servers = new RememberingServers();
  await open(servers);
  await eventually("ready", () => servers.statuses.includes("ready"));
  servers.isAway = true;
  servers.place(allocationOf(newId(1), jobOf("job", "batch", [shellTask("main", "true")])));
  await new Promise((resolve) => setTimeout(resolve, 600));
  expect(servers.updates.size).toBe(0);
  servers.isAway = false;
  await reached(servers, newId(1), "complete");
});

test("an agent can stop while its servers accept a connection and do not answer", async () => {
  const servers = new RememberingServers();
  await open(servers);
  await eventually("ready", () => servers.statuses.includes("ready"));
  const asked = new Promise<void>((resolve) => {
    servers.updateAllocations = () => {
      resolve();
      return new Promise(() => {});
    };
  });
  servers.place(allocationOf(newId(1), jobOf("job", "batch", [shellTask("main", "true")])));
  await asked;
  await cleanups.pop()?.();
});

test("a second agent on the same state directory is refused, and the error names the first", async () => {
  const config = clientConfig();
  mkdirSync(config.stateDirectory, { recursive: true });
  const other = fork("-e", ["setTimeout(() => {}, 60000)"], {
    execArgv: ["-e", "setTimeout(() => {}, 60000)"],
    stdio: "ignore",
  });
  cleanups.push(() => void other.kill("SIGKILL"));
  writeFileSync(join(config.stateDirectory, "lock"), JSON.stringify(identify(other.pid as number)));
  const opened = await openClient({ config, link: new RememberingServers() });
  expect(opened).toMatchObject({
    ok: false,
    failure: { message: `${config.stateDirectory} is in use by process ${other.pid}` },
  });
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

test("a state directory that every user can write to is refused", async () => {
  const config = clientConfig();
  mkdirSync(config.stateDirectory);
  chmodSync(config.stateDirectory, 0o777);
  expect(await openClient({ config, link: new RememberingServers() })).toMatchObject({
    ok: false,
    failure: { code: "denied", message: `every user may write into ${config.stateDirectory}` },
  });
  rmSync(dirname(config.stateDirectory), { recursive: true });
});

test.runIf(isRoot)("the tasks of another user's agent are not touched", async () => {
  const { stateDirectory } = clientConfig();
  mkdirSync(stateDirectory);
  chownSync(stateDirectory, 54_321, 54_321);
  expect(await stopTasks({ stateDirectory, timers: realTimers, logger: new MemoryLogger() }, 30_000)).toMatchObject({
    ok: false,
    failure: { code: "denied", message: `${stateDirectory} belongs to another user (54321)` },
  });
  expect(readdirSync(stateDirectory)).toEqual([]);
  rmSync(dirname(stateDirectory), { recursive: true });
});

test("a task inherits no open files from whoever started the agent", async () => {
  const directory = mkdtempSync(join(tmpdir(), "drover-descriptors-"));
  const secret = openSync(join(directory, "secret"), "w");
  const list = shellTask("main", `ls -l /proc/self/fd > ${directory}/open; mv ${directory}/open ${directory}/listed`);
  writeFileSync(join(directory, "jobs.json"), JSON.stringify({ [newId(1)]: jobOf("job", "batch", [list]) }));
  const unused = Array.from({ length: 36 }, () => "ignore" as const);
  const host = fork(HOST, [directory], { execArgv: [], stdio: [...unused, secret, "ipc"] });
  cleanups.push(async () => {
    host.kill("SIGTERM");
    await eventually("the host has left", () => host.exitCode !== null);
    closeSync(secret);
    rmSync(directory, { recursive: true });
  });
  await eventually("the task has looked", () => existsSync(join(directory, "listed")));
  const open = readFileSync(join(directory, "listed"), "utf8").match(/\d+ -> .*/g) ?? [];
  // Descriptor 3 is the folder that ls reads.
  expect(open.map((line) => Number.parseInt(line, 10))).toEqual([0, 1, 2, 3]);
});

test("tasks that a killed dev agent left running are terminated", async () => {
  const config = clientConfig();
  const directory = dirname(config.stateDirectory);
  const jobs: Record<string, Job> = {
    [newId(1)]: jobOf("job", "service", [shellTask("main", "trap '' INT TERM; while :; do sleep 1; done")]),
  };
  writeFileSync(join(directory, "jobs.json"), JSON.stringify(jobs));
  const host: ChildProcess = fork(HOST, [directory], { execArgv: [] });
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  const { runs } = supervisorPlaces(join(config.stateDirectory, "supervisor"));
  const pidFile = await eventually(
    "a task",
    () => existsSync(runs) && readdirSync(runs).find((name) => name.endsWith(".pid")),
  );
  const pid = await eventually("its pid", () => Number(readFileSync(join(runs, pidFile), "utf8")) || undefined);
  const task = identify(pid)!;
  const options = { ...config, timers: realTimers, logger: new MemoryLogger() };
  expect(await reapLeftovers(options)).toBe(false);
  expect(isSame(task)).toBe(true);

  const gone = new Promise((resolve) => host.once("exit", resolve));
  host.kill("SIGKILL");
  await gone;
  const supervisor = supervisorOf(config.stateDirectory);
  expect(await reapLeftovers(options)).toBe(true);
  await eventually("no process is left", () => !isSame(task) && !isSame(supervisor));
  expect([existsSync(config.stateDirectory), existsSync(config.allocDirectory)]).toEqual([false, false]);
});

test.runIf(isRoot)("a task that fills the disk loses output, and everything else continues", async () => {
  const disk = smallDisk();
  const servers = new RememberingServers();
  await open(servers, { allocDirectory: join(disk, "alloc") });
  const hog = shellTask(
    "main",
    "head -c 20000000 /dev/zero > local/big; while :; do echo still here; sleep 0.05; done",
  );
  servers.place(allocationOf(newId(1), jobOf("hog", "service", [hog])));
  const update = await eventually("the loss is reported", () => {
    const seen = servers.updates.get(newId(1));
    return seen?.taskStates["main"]?.events?.some((event) => event.displayMessage.includes("were lost")) && seen;
  });
  expect(statfsSync(disk).bavail).toBe(0);
  expect(update.clientStatus).toBe("running");

  servers.place(allocationOf(newId(2), jobOf("late", "batch", [shellTask("main", "true")])));
  await reached(servers, newId(2), "complete");
});

/** Uses up all inodes and all space of a disk. The returned function frees them again. */
function fill(disk: string): () => void {
  const folder = join(disk, "filler");
  mkdirSync(folder);
  try {
    for (let number = 0; ; number++) writeFileSync(join(folder, String(number)), "x".repeat(4096));
  } catch {
    return () => rmSync(folder, { recursive: true });
  }
}

test.runIf(isRoot)("a full disk for the client's state is logged once and harms no task", async () => {
  const disk = smallDisk("size=2m,nr_inodes=200");
  const servers = new RememberingServers();
  const logger = new MemoryLogger();
  const stateDirectory = join(disk, "node", "state");
  const client = await open(servers, { stateDirectory }, logger);
  const other = clientConfig(join(disk, "other"));
  for (const folder of [other.stateDirectory, other.allocDirectory]) mkdirSync(folder, { recursive: true });
  const errors = () => logger.lines.filter((line) => /^(error|warn)/.test(line));
  await eventually("the region is known", () => existsSync(join(stateDirectory, "region.json")));
  const emptied = fill(disk);
  expect(await openClient({ config: other, link: servers })).toMatchObject({
    ok: false,
    failure: { code: "io", message: expect.stringContaining("no space left on device") as string },
  });
  const restartPolicy = { attempts: 100, intervalNs: 60e9, delayNs: 1e8, mode: "fail", renderTemplates: false };
  servers.place(
    ...[1, 2, 3].map((number) =>
      allocationOf(newId(number), jobOf("job", "service", [shellTask("main", "exec sleep 900")], { restartPolicy })),
    ),
  );
  await eventually(
    "starts fail",
    () => {
      const events = servers.updates.get(newId(1))?.taskStates["main"]?.events ?? [];
      return events.filter((event) => event.type === "Restarting").length > 1;
    },
    40_000,
  );
  expect(errors()).toEqual([expect.stringContaining("cannot be written") as string]);
  emptied();
  for (const number of [1, 2, 3]) await reached(servers, newId(number), "running");
  await eventually("the state is on disk", () => logger.lines.some((line) => line.includes("written again")));
  const stored = readFileSync(join(stateDirectory, "allocs", `${newId(2)}.progress.json`), "utf8");
  expect(stored).toContain('"phase":"running"');

  const supervisor = supervisorOf(stateDirectory);
  const emptiedAgain = fill(disk);
  process.kill(supervisor.pid, "SIGKILL");
  await eventually("another supervisor answers", async () => {
    const sent = await client.commands.signal(newId(1), "main", "SIGCONT");
    return !isSame(supervisor) && sent.ok;
  });
  emptiedAgain();
  await eventually("it says who it is", () => isSame(supervisorOf(stateDirectory)));
});

function supervisorOf(stateDirectory: string): ProcessIdentity {
  const { self } = supervisorPlaces(join(stateDirectory, "supervisor"));
  return JSON.parse(readFileSync(self, "utf8").split("\n")[1] as string) as ProcessIdentity;
}

test.runIf(isRoot)("a task whose folders cannot be created is tried again as its policy allows", async () => {
  const disk = smallDisk("nr_inodes=6");
  const servers = new RememberingServers();
  await open(servers, { allocDirectory: join(disk, "alloc") });
  const restartPolicy = { attempts: 1, intervalNs: 60e9, delayNs: 1e8, mode: "fail", renderTemplates: false };
  servers.place(allocationOf(newId(1), jobOf("job", "batch", [shellTask("main", "true")], { restartPolicy })));
  const update = await reached(servers, newId(1), "failed");
  const types = update.taskStates["main"]?.events?.map((event) => event.type);
  expect(types).toEqual(["Received", "Task Setup", "Setup Failure", "Restarting", "Setup Failure", "Not Restarting"]);
  expect(update.taskStates["main"]?.events?.[2]?.displayMessage).toContain("no space left on device");
});

test.runIf(isRoot)("a replacement on a full disk waits for the data of a sticky disk", async () => {
  const disk = smallDisk("size=4m,nr_inodes=60");
  const servers = new RememberingServers();
  const logger = new MemoryLogger();
  await open(servers, { allocDirectory: join(disk, "alloc") }, logger);
  const ephemeralDisk = { sticky: true, migrate: false, sizeMb: 300 };
  const restartPolicy = { attempts: 100, intervalNs: 60e9, delayNs: 1e8, mode: "fail", renderTemplates: false };
  const jobWith = (script: string) =>
    jobOf("job", "batch", [shellTask("main", script)], { ephemeralDisk, restartPolicy });
  servers.place(allocationOf(newId(1), jobWith("echo kept > ../alloc/data/file")));
  await reached(servers, newId(1), "complete");
  const emptied = fill(disk);
  const changed = { ...jobWith("cat ../alloc/data/file"), version: 1 };
  servers.place(allocationOf(newId(2), changed, { previousAllocation: newId(1) }));
  await eventually("the reason is logged", () =>
    logger.lines.some((line) => line.includes("cannot create the data of")),
  );
  emptied();
  await reached(servers, newId(2), "complete");
  expect(readFileSync(join(disk, "alloc", newId(2), "alloc/logs/main.stdout.0"), "utf8")).toBe("kept\n");
});

test.runIf(isRoot)("other users cannot put files into the folders of a task", async () => {
  const config = clientConfig();
  chmodSync(dirname(config.allocDirectory), 0o711);
  const servers = new RememberingServers();
  await open(servers, config);
  const own = shellTask("main", "exec sleep 900");
  servers.place(
    allocationOf(newId(1), jobOf("root", "service", [own])),
    allocationOf(newId(2), jobOf("daemon", "service", [{ ...own, user: "daemon" }])),
    allocationOf(
      newId(3),
      jobOf("both", "service", [own, { ...shellTask("other", "exec sleep 900"), user: "daemon" }]),
    ),
  );
  const plant = (path: string): string => {
    const command = ["--reuid=nobody", "--clear-groups", "/bin/sh", "-c", 'echo planted >"$0"', path];
    return spawnSync("setpriv", command, { encoding: "utf8" }).stderr;
  };
  for (const id of [1, 2, 3].map(newId)) {
    await reached(servers, id, "running");
    for (const folder of ["", "alloc", "alloc/data", "alloc/logs", "main", "main/local", "main/tmp", "main/secrets"])
      expect([folder, plant(join(config.allocDirectory, id, folder, "sh"))]).toEqual([
        folder,
        expect.stringContaining("Permission denied") as string,
      ]);
  }
});

test.runIf(isRoot)("a task runs as the user that the job names", async () => {
  const servers = new RememberingServers();
  const client = await open(servers);
  const script = "id -un; touch mine local/mine tmp/mine secrets/mine ../alloc/data/mine && echo written";
  servers.place(allocationOf(newId(1), jobOf("job", "batch", [shellTask("main", script, { user: "nobody" })])));
  await reached(servers, newId(1), "complete");
  const files = client.commands.files(newId(1));
  const read = files.ok ? await files.value.read("alloc/logs/main.stdout.0") : files;
  let output = "";
  if (read.ok) for await (const chunk of read.value) output += Buffer.from(chunk).toString();
  expect(output).toBe("nobody\nwritten\n");
  servers.place(allocationOf(newId(2), jobOf("ghost", "batch", [shellTask("main", script, { user: "no-such-user" })])));
  const refused = await reached(servers, newId(2), "failed");
  expect(JSON.stringify(refused.taskStates["main"]?.events)).toContain('unknown user \\"no-such-user\\"');
});
