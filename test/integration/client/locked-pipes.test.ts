/** These tests run tasks that wait in splice(2), and so hold the kernel's lock of their output pipe. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, test as anywhere, expect, onTestFinished } from "vitest";
import { canCreateCgroups, createCgroup, removeCgroup } from "#client/cgroup";
import { identify, isSame, type ProcessIdentity, processStat, sendSignal, sendToGroup } from "#client/process";
import { type RunExit, SupervisorLink } from "#client/supervisor";
import { eventually, MemoryLogger, realTimers } from "#test/clients";

const canSplice = spawnSync("python3", ["-c", "from os import splice"]).status === 0;
const test = anywhere.runIf(canSplice && process.getuid?.() === 0);

/** `lock` returns once a thread holds the lock. The loop leaves the supervisor no time to empty the pipe before. */
const PRELUDE = `import os, signal, socket, threading, time
a, b = socket.socketpair()
def relay(pipe):
  while True: os.splice(a.fileno(), pipe, 1)
def lock(pipe):
  thread = threading.Thread(target=relay, args=[pipe])
  thread.start()
  while "unix" not in open(f"/proc/{thread.native_id}/wchan").read(): time.sleep(0.01)
  open("locked", "w")
def feed(pause):
  while not os.path.exists("enough"): b.send(b"x" * 100); time.sleep(pause)
`;

let directory: string;
let link: SupervisorLink;
let logger: MemoryLogger;
let shells: ProcessIdentity[];
let notices: string[];
let exits: Map<string, RunExit>;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "drover-test-"));
  mkdirSync(join(directory, "logs"));
  [shells, notices, exits] = [[], [], new Map<string, RunExit>()];
  logger = new MemoryLogger();
  link = newLink();
});

afterEach(() => {
  link.end();
  for (const shell of shells) sendToGroup(shell, 9);
  rmSync(directory, { recursive: true, maxRetries: 3 });
});

const newLink = () => new SupervisorLink({ directory: join(directory, "supervisor"), timers: realTimers, logger });
const exitOf = (runId: string) => eventually(`the exit of ${runId}`, () => exits.get(runId));
const locked = () => eventually("the pipe is locked", () => existsSync(join(directory, "locked")));

async function start(runId: string, program: string): Promise<void> {
  const stdout = { directory: join(directory, "logs"), prefix: runId, maxFiles: 1, maxFileSizeBytes: 1 << 20 };
  const [args, env] = [["python3", "-c", PRELUDE + program], { PATH: process.env["PATH"] ?? "" }];
  const started = await link.start(
    { runId, command: "/usr/bin/env", args, cwd: directory, env, stdout, stderr: null },
    { exited: (exit) => exits.set(runId, exit), noticed: (message) => notices.push(`${runId}: ${message}`) },
  );
  if (!started.ok) throw new Error(started.failure.message);
  shells.push(started.value.shell as ProcessIdentity);
}

/** Starts a process that neither the supervisor nor the agent has as a descendant, as a container daemon does. */
function startOutside(program: string): ProcessIdentity {
  const script = 'python3 -c "$0" >/dev/null 2>&1 & echo $!';
  const pid = Number(execFileSync("sh", ["-c", script, PRELUDE + program], { cwd: directory }));
  const started = identify(pid) as ProcessIdentity;
  onTestFinished(() => void sendSignal(started, 9));
  return started;
}

const openPipe = () => `pipe = os.open("${link.pipesOf("owner").stdout}", os.O_RDWR)\n`;
/** The call keeps the lock, although its descriptor no longer shows the pipe. */
const lockSecretly = () => `${openPipe()}lock(pipe); os.close(pipe); open("hidden", "w"); time.sleep(100)`;
const hidden = () => eventually("the descriptor is closed", () => existsSync(join(directory, "hidden")));
const lockRepeatedly = () => `${openPipe()}signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCONT]); lock(pipe)
while True: b.send(b'x' * 100); signal.sigtimedwait([signal.SIGCONT], 0.5)`;

async function expectOthersToWork(): Promise<void> {
  await start("other", 'print("x" * 199999)');
  expect(await exitOf("other")).toEqual({ code: 0, signal: 0 });
  expect(readFileSync(join(directory, "logs/other.0"))).toHaveLength(200_000);
}

test("a task that locks its pipe now and then is named, keeps running, and can be stopped", async () => {
  await start("relay", "lock(1); feed(1)");
  await eventually("a notice", () => notices[0]);
  writeFileSync(join(directory, "enough"), "");
  await expectOthersToWork();
  await link.signal("relay", 15);
  expect(await exitOf("relay")).toEqual({ code: 143, signal: 15 });
  expect(notices).toEqual([expect.stringMatching(/^relay: .* interrupted/)]);
});

test("a task that locks its pipe again and again is killed, and one that uses a pipe of its own is not", async () => {
  await start("innocent", "lock(os.pipe()[1])");
  // New data releases the lock, so it follows each interruption. At a fixed rate, a busy agent would miss the locks.
  const again = "while True: b.send(b'x' * 100); signal.sigtimedwait([signal.SIGCONT], 0.5)";
  await start("relay", `signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCONT]); lock(1)\n${again}`);
  await exitOf("relay");
  expect(notices.at(-1)).toMatch(/^relay: .* killed/);
  await expectOthersToWork();
  expect(exits.has("innocent")).toBe(false);
});

test("a run ends although another task holds the lock of its pipe", async () => {
  await start("owner", "time.sleep(100)");
  await start("holder", `lock(os.open("${link.pipesOf("owner").stdout}", os.O_RDWR))`);
  await locked();
  await link.signal("owner", 15);
  await exitOf("owner");
});

test.for(["openly", "secretly"])("a container that %s locks another task's pipe is found", async (how, { skip }) => {
  if (!canCreateCgroups()) skip();
  await start("owner", "time.sleep(100)");
  await start("innocent", 'signal.signal(signal.SIGCONT, lambda *_: open("suspended", "w")); relay(os.pipe()[1])');
  const cgroup = `/${basename(directory)}`;
  const folder = createCgroup(cgroup);
  if (!folder.ok) throw new Error(folder.failure.message);
  onTestFinished(async () => void (await removeCgroup(cgroup)));
  const holder = startOutside(how === "openly" ? lockRepeatedly() : lockSecretly());
  writeFileSync(join(folder.value, "cgroup.procs"), String(holder.pid));
  const noticed = (message: string) => notices.push(`holder: ${message}`);
  link.outsideRuns.set("holder", { cgroup, noticed, kill: () => sendSignal(holder, 9) });
  if (how === "openly") {
    await eventually("the holder is killed", () => !isSame(holder));
    expect(notices.at(-1)).toMatch(/^holder: .* killed/);
    expect(existsSync(join(directory, "suspended"))).toBe(false);
  } else await hidden();
  await link.signal("owner", 15);
  expect(await exitOf("owner")).toEqual({ code: 143, signal: 15 });
  expect(exits.has("innocent")).toBe(false);
});

test("a command that the agent has started cannot hide that it holds a lock", async () => {
  await start("owner", "time.sleep(100)");
  const session = spawn("python3", ["-c", PRELUDE + lockSecretly()], { cwd: directory, stdio: "ignore" });
  onTestFinished(() => void session.kill("SIGKILL"));
  await hidden();
  await link.signal("owner", 15);
  await exitOf("owner");
});

test("a holder of no known task is not killed, and the driver of the pipe's owner ends that task", async () => {
  await start("owner", "time.sleep(100)");
  let isKilled = false;
  link.outsideRuns.set("owner", { cgroup: undefined, noticed: () => undefined, kill: () => (isKilled = true) });
  const holder = startOutside(lockRepeatedly());
  await eventually("the owner is killed", () => isKilled);
  await expectOthersToWork();
  expect(isSame(holder)).toBe(true);
});

test("the log names the owner of a pipe whose holder cannot be found", async () => {
  await start("owner", "time.sleep(100)");
  // The supervisor is paused, so that it finds output to read only after the pipe has been locked.
  const supervisor = processStat(shells[0]?.pid as number)?.parent as number;
  process.kill(supervisor, "SIGSTOP");
  writeFileSync(link.pipesOf("owner").stdout, "x");
  startOutside(lockSecretly());
  await hidden();
  process.kill(supervisor, "SIGCONT");
  const line = await eventually("the message", () => logger.lines.find((line) => line.includes("cannot be freed")));
  expect(line).toContain("run owner");
});

test("a new agent and a new supervisor take over a locked pipe", async () => {
  await start("relay", "lock(1)");
  await locked();
  link.end();
  link = newLink();
  await expectOthersToWork();
  expect(await link.signal("relay", 15)).toMatchObject({ ok: true });
});

test("a task is not blamed for a log disk that hangs", async ({ skip }) => {
  const run = (script: string) => execFileSync("sh", ["-ec", script], { cwd: directory });
  const mount = "truncate -s 8M disk && mkfs.ext4 -q disk && mount -o loop disk logs";
  if (spawnSync("sh", ["-c", mount], { cwd: directory }).status !== 0) skip();
  try {
    await start("relay", 'lock(1)\nwhile not os.path.exists("frozen"): time.sleep(0.01)\nfeed(1)');
    await locked();
    run("fsfreeze -f logs; touch frozen");
    const statusOf = (pid: unknown): string => readFileSync(`/proc/${Number(pid)}/status`, "utf8");
    const supervisor = /^PPid:\s+(\d+)/m.exec(statusOf(shells[0]?.pid))?.[1];
    await eventually("the supervisor waits for the disk", () => statusOf(supervisor).includes("disk sleep"));
    await sleep(1000);
    // The supervisor hangs while it opens a file, so no pipe is known, and an interruption would only be logged.
    expect(logger.lines.filter((line) => line.includes("interrupted"))).toEqual([]);
    expect(notices).toEqual([]);
  } finally {
    run("fsfreeze -u logs || true; umount -l logs");
  }
});
