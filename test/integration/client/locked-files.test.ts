/** These tests run isolated tasks that hold the kernel's locks of their files. This process plays the agent. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { chmod, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, test as anywhere, expect } from "vitest";
import { hierarchies, resumeAbandoned } from "#client/cgroup";
import { findTool } from "#client/supervisor";
import { eventually } from "#test/clients";
import { canIsolate, DriverHarness } from "#test/isolation";

const test = anywhere.runIf(canIsolate("/usr/bin/python3"));
const PAUSE_MODULE = new URL("../../../dist/services/client/cgroup/pause.js", import.meta.url);
const isUnified = hierarchies().version === 2;
/** Without the guard, the waits last several times as long. The margin is for busy machines. */
const WAIT_MAX_MS = 4_000;

/** `starve` returns while a write holds the lock of a file, and hardly gets the processor. */
const PRELUDE = `import mmap, os, socket, time
os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
print("started"); time.sleep(0.1)
end = time.time() + 20
def fork(act):
  pid = os.fork()
  if pid == 0: act(); os._exit(0)
  return pid
def spin():
  while time.time() < end: pass
def create(path): return os.open(path, os.O_RDWR | os.O_CREAT)
def write(file, mib): os.pwrite(file, mmap.mmap(-1, mib << 20, mmap.MAP_PRIVATE), 0)
def starve(file):
  writer = fork(lambda: (os.nice(19), write(file, 100)))
  while os.fstat(file).st_size == 0: time.sleep(0.0005)
  os.sched_setscheduler(writer, os.SCHED_IDLE, os.sched_param(0))
  for _ in range(8): fork(spin)
`;

let harness: DriverHarness;
beforeEach(() => void (harness = new DriverHarness()));
afterEach(() => harness.close());

async function start(program: string) {
  // `print` writes the line break separately, and `continues` needs output that ends with a whole line.
  const script = `${PRELUDE}${program}\nos.write(1, b"ready\\n")\nwhile True: time.sleep(0.05); os.write(1, b"alive\\n")`;
  const request = harness.request("", {
    config: { command: "/usr/bin/python3", args: ["-uc", script] },
    resources: { cpuMhz: 100, memoryMb: 512, memoryMaxMb: 0 },
  });
  const task = await harness.start(request);
  await task.printed("ready");
  const cgroups = readFileSync(`/proc/${task.pid}/cgroup`, "utf8");
  const cgroup = /\/drover\.slice.*/.exec(cgroups)![0];
  return {
    ...task,
    cgroups,
    file: join(request.taskDirectory, "local/out"),
    logs: request.logs.directory,
    quota: isUnified ? `/sys/fs/cgroup${cgroup}/cpu.max` : `/sys/fs/cgroup/cpu${cgroup}/cpu.cfs_quota_us`,
    told: (text: string) => eventually(`it is ${text}`, () => task.notices.some((notice) => notice.includes(text))),
    continues: () => task.printed(`${task.output()}alive\nalive`),
  };
}

async function expectPrompt(act: () => unknown): Promise<void> {
  const startMs = performance.now();
  await act();
  expect(performance.now() - startMs).toBeLessThan(WAIT_MAX_MS);
}

function replace(file: string): void {
  writeFileSync(`${file}.new`, "");
  renameSync(`${file}.new`, file);
}

test("a starved writer does not block the agent, and its task continues", async () => {
  const task = await start(`starve(create("/local/out"))`);
  await expectPrompt(() => replace(task.file));
  await task.told("paused");
  await task.continues();
});

test("a locked folder does not occupy the thread pool", async () => {
  const task = await start(
    `starve(create("/alloc/logs/x")); fork(lambda: os.unlink("/alloc/logs/x")); time.sleep(0.2)`,
  );
  await expectPrompt(() => Promise.allSettled(["a", "b", "c", "d"].map((name) => stat(join(task.logs, name)))));
  await task.told("paused");
});

test("a locked log folder does not block the supervisor", async () => {
  const neighbour = await start("");
  const task = await start(`starve(create("/alloc/logs/x")); fork(lambda: os.unlink("/alloc/logs/x")); time.sleep(0.2)
fork(lambda: (time.sleep(0.1), os.write(2, b"line\\n" * 300000)))`);
  await expectPrompt(() => task.told("paused").then(neighbour.continues));
  expect(neighbour.notices).toEqual([]);
});

test("a holder in another allocation is found", async () => {
  const socket = `s = socket.socket(socket.AF_UNIX); name = "\\0${harness.folder}"`;
  const owner = await start(`${socket}; s.bind(name); s.listen()
fork(lambda: socket.send_fds(s.accept()[0], [b"x"], [create("/local/out")]))`);
  const holder = await start(`${socket}; s.connect(name); starve(socket.recv_fds(s, 1, 1)[1][0])`);
  await expectPrompt(() => replace(owner.file));
  await holder.told("paused");
  expect(owner.notices).toEqual([]);
});

test("a task that queues many long writes is killed, and a busy neighbour is not", async () => {
  const neighbour = await start(`fork(lambda: [write(create("/local/out"), 50) for _ in range(900)])`);
  const task = await start(`gate, opener = os.pipe()
for _ in range(500): fork(lambda: (os.read(gate, 1), write(create("/local/out"), 250)))
os.write(opener, bytes(500)); time.sleep(0.5)`);
  replace(task.file);
  await task.told("killed");
  await task.exited;
  await neighbour.continues();
});

test("a task with a processor limit that keeps locking a file survives, and keeps its limit", async () => {
  const task = await start(`file = create("/local/out"); fork(lambda: [write(file, 100) for _ in range(900)])`);
  writeFileSync(task.quota, "5000");
  await expectPrompt(async () => {
    for (let count = 0; count < 100; count++) await chmod(task.file, 0o666).then(() => sleep(2));
  });
  await eventually("the limit is back", () => readFileSync(task.quota, "utf8").startsWith("5000"));
  writeFileSync(task.quota, "100000");
  await task.continues();
});

test("nobody is killed for a lock whose holder waits for a frozen disk", async ({ skip }) => {
  const [image, disk] = [join(harness.folder, "image"), join(harness.folder, "disk")];
  const shell = (script: string) => execFileSync("sh", ["-ec", script, "sh", image, disk]);
  if (!findTool("fsfreeze") || !existsSync("/dev/loop-control")) skip();
  // The inner file system is not frozen itself, so its direct write takes the lock and then waits for the device.
  shell(`make() { truncate -s $1 $2; mkfs.ext4 -q $2; mkdir $3; mount -o loop $2 $3; }
    make 64M $1 $2; make 16M $2/image $2-inner`);
  try {
    const task = await start(`for _ in range(60): fork(lambda: (time.sleep(0.2), write(create("/local/out"), 200)))`);
    // The name makes the task count as the owner of the file.
    const file = `${disk}-inner/${task.runId}`;
    writeFileSync(file, "");
    shell("fsfreeze -f $2; (sleep 6.5; fsfreeze -u $2) >/dev/null 2>&1 &");
    const writer = spawn("dd", ["if=/dev/zero", `of=${file}`, "bs=4k", "count=1", "oflag=direct"]);
    const written = once(writer, "exit");
    await eventually("the writer waits", () => readFileSync(`/proc/${writer.pid}/stat`, "utf8").includes(") D"));
    chmodSync(file, 0o600);
    await written;
    await task.continues();
    expect(task.notices.join()).not.toContain("killed");
  } finally {
    shell("umount -l $2-inner $2");
  }
});

test.each(["alone", "with its shell"])("a paused task continues if the agent is killed %s", async (how) => {
  const task = await start("");
  writeFileSync(task.quota, "50000");
  const program = `const { CgroupPause } = await import("${PAUSE_MODULE.href}");
    console.log(CgroupPause.begin(...process.argv.slice(1)))`;
  const agent = spawn(process.execPath, ["--input-type=module", "-e", program, task.runId, task.runId, task.cgroups]);
  await once(agent.stdout, "readable");
  expect(readFileSync(task.quota, "utf8")).toMatch(/^(-1|max)/);
  agent.kill("SIGSTOP");
  if (how !== "alone") process.kill(Number(execFileSync("pgrep", ["-P", String(agent.pid)])), "SIGKILL");
  agent.kill("SIGKILL");
  await once(agent, "exit");
  if (how !== "alone") resumeAbandoned(task.runId);
  await expectPrompt(task.continues);
  expect(readFileSync(task.quota, "utf8")).toMatch(/^50000/);
});
