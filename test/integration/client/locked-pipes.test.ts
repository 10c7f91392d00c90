/** These tests run tasks that wait in splice(2), and so hold the kernel's lock of their output pipe. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, test as anywhere, expect } from "vitest";
import { type ProcessIdentity, sendToGroup } from "#client/process";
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
