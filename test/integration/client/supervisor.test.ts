import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setImmediate as nextIteration, setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, test } from "vitest";
import { meansOutOfSpace, Prng } from "#core/base";
import { logIndexes } from "#client/log";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { type RunExit, type RunRequest, SupervisorLink, supervisorPlaces } from "#client/supervisor";
import { eventually, MemoryLogger, realTimers } from "#test/clients";
import { contiguousLines } from "#test/support";

/**
 * A script that writes numbered lines at up to 8 MB/s. A supervisor that copies them spends a tenth of its time between
 * a read and a write, so a random kill often hits that critical moment.
 */
const FAST_LINES = `const { writeSync } = require("node:fs");
const wait = new Int32Array(new SharedArrayBuffer(4));
let line = 0;
for (;;) {
  let text = "";
  for (let count = 0; count < 64; count++) text += String(++line).padStart(63, "0") + "\\n";
  for (let at = 0; at < text.length; ) at += writeSync(1, text.slice(at));
  Atomics.wait(wait, 0, 0, 0.5);
}`;

const SUPERVISOR = join(import.meta.dirname, "../../../dist/services/client/supervisor/main.js");

let directory: string;
let link: SupervisorLink;
const exits = new Map<string, RunExit>();
/** The factor by which the link's timers run faster than real time. */
let speed = 1;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "drover-test-"));
  mkdirSync(join(directory, "logs"));
  exits.clear();
  speed = 1;
  link = newLink();
});

afterEach(async () => {
  for (const status of await listed()) if (!status.exit) await link.signal(status.runId, 9);
  await eventually("all runs have ended", async () => (await listed()).every((status) => status.exit));
  for (const status of await listed()) await link.release(status.runId);
  const supervisor = supervisorIdentity();
  await link.leave();
  link.close();
  await eventually("the supervisor has left", () => supervisor === undefined || !isSame(supervisor));
  rmSync(directory, { recursive: true });
});

function newLink(entry?: string): SupervisorLink {
  return new SupervisorLink({
    entry,
    directory: join(directory, "supervisor"),
    timers: { after: (delayMs, run) => realTimers.after(delayMs / speed, run) },
    logger: new MemoryLogger(),
  });
}

async function listed() {
  const answer = await link.list();
  return answer.ok ? answer.value : [];
}

function supervisorIdentity(): ProcessIdentity | undefined {
  const { self } = supervisorPlaces(join(directory, "supervisor"));
  if (!existsSync(self)) return undefined;
  const text = readFileSync(self, "utf8");
  return JSON.parse(text.split("\n")[1] as string) as ProcessIdentity;
}

function livingSupervisor(): ProcessIdentity | undefined {
  const identity = supervisorIdentity();
  return identity && isSame(identity) ? identity : undefined;
}

function request(runId: string, script: string): RunRequest {
  const output = (stream: string) => ({
    directory: join(directory, "logs"),
    prefix: `${runId}.${stream}`,
    maxFiles: 3,
    maxFileSizeBytes: 1024 * 1024,
  });
  return {
    runId,
    command: "/bin/sh",
    args: ["-c", script],
    cwd: directory,
    env: { PATH: "/usr/bin:/bin", GREETING: "hello" },
    stdout: output("stdout"),
    stderr: output("stderr"),
  };
}

async function start(runId: string, script: string): Promise<ProcessIdentity> {
  const started = await link.start(request(runId, script), { exited: (exit) => exits.set(runId, exit) });
  if (!started.ok) throw new Error(started.failure.message);
  return identify(started.value.pid) ?? { pid: started.value.pid, start: "" };
}

const exitOf = (runId: string) => eventually(`exit of ${runId}`, () => exits.get(runId));
const log = (name: string) => readFileSync(join(directory, "logs", name), "utf8");

test("a task gets its environment, and its output and exit status are recorded", async () => {
  await start("hello", 'echo "$GREETING"; echo oops >&2; exit 3');
  expect(await exitOf("hello")).toEqual({ code: 3, signal: 0 });
  expect(log("hello.stdout.0")).toBe("hello\n");
  expect(log("hello.stderr.0")).toBe("oops\n");
});

test("an exit counts as a signal only if the signal was sent through the supervisor", async () => {
  await start("asked", "exec sleep 100");
  await link.signal("asked", 15);
  expect(await exitOf("asked")).toEqual({ code: 143, signal: 15 });
  await start("looks", "exit 137");
  expect(await exitOf("looks")).toEqual({ code: 137, signal: 0 });
  expect(log("asked.stderr.0")).toBe("");
});

test("signalling a run that has ended fails with not_found", async () => {
  await start("short", "exit 0");
  await exitOf("short");
  expect(await link.signal("short", 2)).toMatchObject({ ok: false, failure: { code: "not_found" } });
});

test("tasks do not ignore SIGINT", async () => {
  await start("interrupt", "exec sleep 100");
  await link.signal("interrupt", 2);
  expect(await exitOf("interrupt")).toEqual({ code: 130, signal: 2 });
});

test("the child processes of a task end with it", async () => {
  await start("parent", "sleep 1000 & echo $!; exit 0");
  await exitOf("parent");
  const child = Number(log("parent.stdout.0"));
  await eventually("the child has ended", () => identify(child) === undefined);
});

test("a killed supervisor is replaced at once, and tasks keep their pids and their output", async () => {
  const task = await start("counter", "i=0; while :; do i=$((i+1)); echo $i; sleep 0.01; done");
  await eventually("some lines", () => log("counter.stdout.0").length > 50);
  const before = supervisorIdentity() as ProcessIdentity;
  process.kill(before.pid, "SIGKILL");
  const after = await eventually("another supervisor", () => {
    const now = supervisorIdentity();
    return now?.pid !== before.pid && now;
  });
  expect(isSame(after)).toBe(true);
  const seen = log("counter.stdout.0").length;
  await eventually("more lines", () => log("counter.stdout.0").length > seen + 50);
  expect(isSame(task)).toBe(true);
  expect(isContiguous(log("counter.stdout.0"))).toBe(true);
});

test("no output is lost when the supervisor is killed sixty times while it copies output", async () => {
  const random = new Prng(Number(process.env["DROVER_STORM_SEED"] ?? 7));
  const script = join(directory, "writer.cjs");
  writeFileSync(script, FAST_LINES);
  const stdout = { directory: join(directory, "logs"), prefix: "writer", maxFiles: 1000, maxFileSizeBytes: 1 << 20 };
  const writer = { ...request("writer", ""), command: process.execPath, args: [script], stdout };
  expect(await link.start(writer, { exited: (exit) => exits.set("writer", exit) })).toMatchObject({ ok: true });
  for (let kill = 0; kill < 60; kill++) {
    const supervisor = await eventually("a supervisor that works", livingSupervisor, 30_000);
    await sleep(random.below(60));
    process.kill(supervisor.pid, "SIGKILL");
    await eventually("it is gone", () => !isSame(supervisor));
  }
  const seen = writtenLines();
  await eventually("more lines", () => writtenLines() > seen + 1000, 30_000);
});

test("the last output and the exit status of a task are kept if it exits while no supervisor runs", async () => {
  await start("orphan", "sleep 0.3; echo farewell; exit 7");
  link.close();
  process.kill((supervisorIdentity() as ProcessIdentity).pid, "SIGKILL");
  await sleep(800);
  link = newLink();
  const attached = await link.attach("orphan", { exited: (exit) => exits.set("orphan", exit) });
  expect(attached.ok).toBe(true);
  expect(await exitOf("orphan")).toEqual({ code: 7, signal: 0 });
  expect(log("orphan.stdout.0")).toBe("farewell\n");
});

test("a task continues if its shell is killed, and its exit is reported as unknown", async () => {
  const task = await start("lost", "exec sleep 100");
  const shell = Number(readFileSync(`/proc/${task.pid}/stat`, "utf8").split(" ")[3]);
  process.kill(shell, "SIGKILL");
  await sleep(1200);
  expect([isSame(task), exits.get("lost")]).toEqual([true, undefined]);
  await link.signal("lost", 9);
  expect(await exitOf("lost")).toMatchObject({ code: -1, unknownCause: expect.stringContaining("lost") as string });
});

test("the children of a task end with it even if its shell was killed", async () => {
  const task = await start("parent", "sleep 100 & echo $! >child; wait");
  const path = join(directory, "child");
  const child = await eventually("it runs", () => existsSync(path) && identify(Number(readFileSync(path, "utf8"))));
  for (const pid of [(await listed())[0]!.shell!.pid, task.pid]) process.kill(pid, "SIGKILL");
  await exitOf("parent");
  await eventually("the child has ended", () => !isSame(child));
});

test("a run without a record is reported as lost", async () => {
  const task = await start("wiped", "exec sleep 100");
  const { runs } = supervisorPlaces(join(directory, "supervisor"));
  for (const name of ["wiped.json", "wiped.copy"]) rmSync(join(runs, name));
  process.kill((supervisorIdentity() as ProcessIdentity).pid, "SIGKILL");
  expect(await exitOf("wiped")).toMatchObject({ code: -1, unknownCause: "the supervisor's record of the run is gone" });
  process.kill(task.pid, "SIGKILL");
});

test("a run whose files were removed only in part does not keep others from starting", async () => {
  await start("removed", "true");
  await exitOf("removed");
  const { runs } = supervisorPlaces(join(directory, "supervisor"));
  rmSync(join(runs, "removed.out"));
  process.kill((supervisorIdentity() as ProcessIdentity).pid, "SIGKILL");
  await start("next", "exit 4");
  expect(await exitOf("next")).toEqual({ code: 4, signal: 0 });
});

test("tasks run and their exit is noticed even if the system has no file watches left", async () => {
  const entry = join(directory, "entry.mjs");
  const refuse =
    'import fs from "node:fs"; fs.watch = () => { throw new Error("EMFILE: too many open files, watch"); };';
  writeFileSync(entry, `${refuse}\nawait import(${JSON.stringify(SUPERVISOR)});\n`);
  link.close();
  link = newLink(entry);
  await start("unwatched", "exit 5");
  expect(await exitOf("unwatched")).toEqual({ code: 5, signal: 0 });
});

test.runIf(process.platform === "linux")("a supervisor that cannot open files leaves its tasks running", async () => {
  const task = await start("inherited", "exec sleep 100");
  const before = supervisorIdentity() as ProcessIdentity;
  process.kill(before.pid, "SIGKILL");
  const { pid } = await eventually("another supervisor", () => {
    const now = supervisorIdentity();
    return now?.pid !== before.pid && now;
  });
  await listed();
  const limitFiles = (count: number) => execFileSync("prlimit", [`--pid=${pid}`, `--nofile=${count}:`]);
  limitFiles(3);
  // The supervisor checks its runs twice a second.
  await sleep(1500);
  const signalled = await link.signal("inherited", 9);
  limitFiles(256);
  // The agent would not repeat the signal if it were told that the task has ended.
  expect(signalled).toMatchObject({ failure: { code: "io" } });
  expect(await listed()).toEqual([{ runId: "inherited", pid: task.pid, task, shell: expect.any(Object) as object }]);
  expect(isSame(task)).toBe(true);
});

test.each(["pid", "exit"])("a run whose shell cannot write its %s file lacks space, and has no exit", async (file) => {
  await listed();
  symlinkSync("nowhere/file", join(directory, "supervisor/runs", `full.${file}`));
  await expect(start("full", "exit 0")).rejects.toSatisfy(({ message }: Error) => meansOutOfSpace(message));
  expect(exits.has("full")).toBe(false);
});

test("a run is started only once, no matter how often it is requested", async () => {
  const first = await start("once", "sleep 100");
  const second = await start("once", "sleep 100");
  expect(second).toEqual(first);
});

test("starts and signals wait for a stalled supervisor, which carries them out once", async () => {
  await start("first", "exec sleep 100");
  const { pid } = supervisorIdentity() as ProcessIdentity;
  process.kill(pid, "SIGSTOP");
  speed = 1000;
  const starting = link.start(request("late", "echo ran >> late; exit 3"), {
    exited: (exit) => exits.set("late", exit),
  });
  const signalling = link.signal("first", 15);
  const unanswered = await link.list();
  speed = 1;
  process.kill(pid, "SIGCONT");
  expect(unanswered).toMatchObject({ failure: { code: "timeout" } });
  expect(await Promise.all([starting, signalling])).toMatchObject([{ ok: true }, { ok: true }]);
  expect(await exitOf("late")).toEqual({ code: 3, signal: 0 });
  expect(readFileSync(join(directory, "late"), "utf8")).toBe("ran\n");
});

test("a start that a supervisor may have received stays open while no other supervisor can be started", async () => {
  const entry = join(directory, "entry.mjs");
  const working = `await import(${JSON.stringify(SUPERVISOR)});`;
  writeFileSync(entry, working);
  link.close();
  link = newLink(entry);
  await start("first", "exec sleep 100");
  const { pid } = supervisorIdentity() as ProcessIdentity;
  process.kill(pid, "SIGSTOP");
  const starting = link.start(request("open", "exit 3"), { exited: (exit) => exits.set("open", exit) });
  const signalling = link.signal("first", 15);
  writeFileSync(entry, "setTimeout(() => {}, 1000);");
  speed = 1000;
  process.kill(pid, "SIGKILL");
  expect(await signalling).toMatchObject({ failure: { code: "unavailable" } });
  writeFileSync(entry, working);
  speed = 1;
  expect(await starting).toMatchObject({ ok: true });
  expect(await exitOf("open")).toEqual({ code: 3, signal: 0 });
});

test("a supervisor that takes too long to start is ended before the next one starts", async () => {
  const [entry, pidFile] = [join(directory, "entry.cjs"), join(directory, "slow.pid")];
  writeFileSync(entry, `require("fs").writeFileSync("${pidFile}", String(process.pid)); setTimeout(() => {}, 60_000);`);
  link.close();
  link = newLink(entry);
  const listing = link.list();
  const pid = await eventually("its pid", () => (existsSync(pidFile) && readFileSync(pidFile, "utf8")) || false);
  speed = 1000;
  expect((await listing).ok).toBe(false);
  speed = 1;
  writeFileSync(entry, `import(${JSON.stringify(SUPERVISOR)});`);
  await eventually("the next supervisor answers", async () => (await link.list()).ok);
  await eventually("the slow one has ended", () => identify(Number(pid)) === undefined);
});

test("a request does not time out because the agent itself was suspended", async () => {
  await start("first", "exec sleep 100");
  // Continue in the phase of the event loop after which timers run before any input is read.
  await nextIteration();
  speed = 10;
  const listing = link.list();
  speed = 1;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000);
  expect(await listing).toMatchObject({ ok: true });
});

test("no start times out while the supervisor works through many of them", async () => {
  await start("first", "exit 0");
  speed = 30;
  const ids = Array.from({ length: 100 }, (_, at) => `run-${at}`);
  const started = await Promise.all(ids.map((id) => link.start(request(id, "exit 0"), { exited: () => {} })));
  speed = 1;
  expect(started.filter(({ ok }) => !ok)).toEqual([]);
});

test("many runs start exactly once and report their exit status while supervisors are killed", async () => {
  const random = new Prng(Number(process.env["DROVER_STORM_SEED"] ?? 7));
  const names = Array.from({ length: 60 }, (_, number) => `storm${number}`);
  const starting = { isOver: false };
  const killing = (async () => {
    for (let kills = 0; kills < 13 && !starting.isOver; kills++) {
      await sleep(100 + random.below(250));
      const now = supervisorIdentity();
      if (now && isSame(now)) process.kill(now.pid, "SIGKILL");
    }
  })();
  for (const [number, name] of names.entries()) {
    await start(name, `echo ${name} >> started; exit ${number % 5}`);
    await sleep(random.below(40));
  }
  starting.isOver = true;
  await killing;
  for (const [number, name] of names.entries())
    expect([name, await exitOf(name)]).toEqual([name, { code: number % 5, signal: 0 }]);
  expect(readFileSync(join(directory, "started"), "utf8").trim().split("\n").toSorted()).toEqual(names.toSorted());
}, 60_000);

test("a supervisor whose folder was removed exits after its last task", async () => {
  const far = mkdtempSync(join(tmpdir(), "drover-far-"));
  const other = new SupervisorLink({
    directory: join(far, "supervisor"),
    timers: realTimers,
    logger: new MemoryLogger(),
  });
  const started = await other.start({ ...request("last", "sleep 1"), stdout: null, stderr: null }, { exited() {} });
  expect(started.ok).toBe(true);
  const { self } = supervisorPlaces(join(far, "supervisor"));
  const supervisor = JSON.parse(readFileSync(self, "utf8").split("\n")[1] as string) as ProcessIdentity;
  other.close();
  rmSync(far, { recursive: true });
  expect(isSame(supervisor)).toBe(true);
  await eventually("it has ended", () => !isSame(supervisor));
});

test("tasks start even if another user has taken the folder of the socket", async () => {
  // A path of this length is too long for a socket, so the socket is in the temporary folder.
  const long = join(directory, "x".repeat(100));
  const taken = dirname(supervisorPlaces(long).socket);
  rmSync(taken, { recursive: true, force: true });
  mkdirSync(taken);
  chmodSync(taken, 0o777);
  const other = new SupervisorLink({ directory: long, timers: realTimers, logger: new MemoryLogger() });
  const run = { ...request("far", "exit 3"), stdout: null, stderr: null };
  const started = await other.start(run, { exited: (exit) => exits.set("far", exit) });
  expect(started).toMatchObject({ ok: true });
  expect(await exitOf("far")).toMatchObject({ code: 3 });
  await other.release("far");
  await other.leave();
  other.close();
  for (const folder of [taken, dirname(supervisorPlaces(long).socket)])
    rmSync(folder, { recursive: true, force: true });
});

test("releasing a run removes all its files", async () => {
  await start("tidy", "true");
  await exitOf("tidy");
  await link.release("tidy");
  expect(readdirSync(supervisorPlaces(join(directory, "supervisor")).runs)).toEqual([]);
});

test("logs are rotated, and the oldest file is deleted", async () => {
  await start("flood", "yes 0123456789abcde | head -c 5242880");
  await exitOf("flood");
  const files = readdirSync(join(directory, "logs"))
    .filter((name) => name.startsWith("flood.stdout"))
    .sort();
  expect(files).toEqual(["flood.stdout.2", "flood.stdout.3", "flood.stdout.4"]);
  expect(files.map((name) => log(name).length)).toEqual([1048576, 1048576, 1048576]);
});

test.each([
  ["record is damaged", "json", (path: string) => writeFileSync(path, "half a fi")],
  ["record is missing", "json", rmSync],
  ["shell file is missing", "shell", rmSync],
])("the next supervisor takes over a run whose %s", async (_, suffix, harm) => {
  const go = join(directory, "go");
  await start("damaged", `until [ -e ${go} ]; do sleep 0.05; done; echo still read; exit 7`);
  const before = await listed();
  harm(join(directory, "supervisor", "runs", `damaged.${suffix}`));
  const supervisor = link.end();
  await eventually("the supervisor is gone", () => supervisor === undefined || !isSame(supervisor));
  link = newLink();
  await link.attach("damaged", { exited: (exit) => void exits.set("damaged", exit) });
  const after = await listed();
  writeFileSync(go, "");
  expect(after).toEqual(before);
  expect(await exitOf("damaged")).toEqual({ code: 7, signal: 0 });
  expect(log("damaged.stdout.0")).toBe("still read\n");
});

test("a working directory that cannot be entered is reported with the name of its setting", async () => {
  const started = await link.start({ ...request("barred", "true"), cwd: SUPERVISOR }, { exited() {} });
  expect(started).toMatchObject({ failure: { message: expect.stringContaining("work_dir") as string } });
});

test("a missing working directory is reported at the start", async () => {
  const started = await link.start({ ...request("nowhere", "true"), cwd: join(directory, "none") }, { exited() {} });
  expect(started).toMatchObject({
    ok: false,
    failure: { message: `the folder ${join(directory, "none")} does not exist` },
  });
  writeFileSync(join(directory, "still-alive"), "");
  await start("next", "true");
  expect(await exitOf("next")).toEqual({ code: 0, signal: 0 });
});

/** Returns the number of lines that the writer wrote. Throws if a line is missing. */
function writtenLines(): number {
  const parts = logIndexes(join(directory, "logs"), "writer").map((index) => log(`writer.${index}`));
  return contiguousLines(parts.join(""), "the writer");
}

function isContiguous(text: string): boolean {
  const lines = text.split("\n").slice(0, -1).map(Number);
  return lines.every((line, index) => line === index + 1);
}

test("a run that is too large for a frame is refused, and does not block other runs", async () => {
  const huge = link.start(request("huge", "\u0001".repeat(1_500_000)), { exited: () => undefined });
  await start("other", "exec sleep 600");
  expect(await huge).toMatchObject({ ok: false, failure: { code: "too_large" } });
});
