import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { exec } from "#client/driver/exec";
import { java } from "#client/driver/java";
import { qemu } from "#client/driver/qemu";
import { type ProcessIdentity, processStat } from "#client/process";
import { supervisorPlaces } from "#client/supervisor";
import { buildJar, buildMachine, canIsolate, DriverHarness, guestKernel, jarTask, machineTask } from "#test/isolation";
import {
  type AgentPorts,
  AgentProcess,
  type AllocRow,
  drover,
  eventLines,
  freePorts,
  freeTcpPorts,
  scriptJob,
  until,
} from "#test/support";

const isPossible =
  canIsolate("/usr/bin/javac", "/usr/bin/qemu-system-x86_64", "/usr/sbin/qemu-ga", "/bin/busybox") &&
  guestKernel() !== undefined;
const suite = describe.skipIf(!isPossible);
const BOOT_MS = 240_000;
const COUNTER = "line=0; until [ -e local/stop ]; do line=$((line + 1)); echo $line; sleep 0.05; done; exit 7";

let folder: string;
let jar: string;
let ports: AgentPorts;
let agent: AgentProcess;
let harness: DriverHarness;

beforeAll(async () => {
  if (!isPossible) return;
  folder = mkdtempSync(join(tmpdir(), "drover-isolated-"));
  harness = new DriverHarness();
  jar = await buildJar(join(folder, "jar"));
  const chroot = ["/bin", "/etc", "/lib", "/lib64", "/usr"].map((path) => `"${path}" = "${path}"\n`).join("");
  const client = `client {\nenabled = true\nnetwork_interface = "lo"\nchroot_env {\n${chroot}"${jar}" = "/opt/counter.jar"\n}\n}\n`;
  writeFileSync(
    join(folder, "agent.hcl"),
    `server {\nenabled = true\n}\n${client}${await buildMachine(join(folder, "vm"))}`,
  );
  ports = await freePorts();
  await startAgent();
});

afterAll(async () => {
  if (!isPossible) return;
  await harness.close();
  await agent.stop();
  await drover(["agent", "stop-tasks", "-data-dir", join(folder, "data")], folder);
  rmSync(folder, { recursive: true, force: true });
});

async function startAgent(): Promise<void> {
  agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);
}

function allocation(job: string, status: string): Promise<AllocRow> {
  return until(`${job} is ${status}`, async () => {
    const [row] = await agent.call<AllocRow[]>(`/v1/job/${job}/allocations`);
    if (row?.ClientStatus === "failed" && status !== "failed") throw new Error(eventLines(row).join("\n"));
    return row?.ClientStatus === status && row;
  });
}

async function runJob(id: string, task: object, group: object = {}, status = "running"): Promise<AllocRow> {
  const once = { ReschedulePolicy: { Attempts: 0, Unlimited: false }, ...group };
  await agent.call("/v1/jobs", scriptJob(id, COUNTER, { type: "batch", task, group: once }));
  return allocation(id, status);
}

function logOf({ ID }: AllocRow, stream = "stdout"): string {
  return readFileSync(join(folder, "data/alloc", ID, `alloc/logs/main.${stream}.0`), "utf8");
}

async function killAgentAndSupervisor(): Promise<void> {
  await agent.kill();
  const record = readFileSync(supervisorPlaces(join(folder, "data/client/supervisor")).self, "utf8");
  process.kill((JSON.parse(record.split("\n")[1] as string) as ProcessIdentity).pid, "SIGKILL");
}

function hasExitStatus(allocId: string): boolean {
  const runs = join(folder, "data/client/supervisor/runs");
  const files = readdirSync(runs).filter((name) => name.includes(allocId) && name.endsWith(".exit"));
  return files.some((name) => readFileSync(join(runs, name), "utf8").trim() !== "");
}

suite("jobs", () => {
  test("a command, a jar and a virtual machine run, outlive agent and supervisor, and end properly", async () => {
    const [port] = await freeTcpPorts(1);
    const page = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/`)).text();
    const [machine, command, program] = await Promise.all([
      runJob("machine", machineTask(join(folder, "vm")), {
        Networks: [{ ReservedPorts: [{ Label: "http", Value: port }] }],
      }),
      runJob("command", { Driver: "exec" }),
      runJob("jar", jarTask("/opt/counter.jar")),
    ]);
    await until("the machine has booted", () => logOf(machine).includes("booted"), BOOT_MS);
    expect(await page()).toBe("hello from the disk\n");
    await until("the jar counts", () => logOf(program) !== "");
    expect(logOf(program, "stderr")).toContain("hello from nobody");

    await killAgentAndSupervisor();
    writeFileSync(join(folder, "data/alloc", program.ID, "main/local/stop"), "");
    await until("the jar has ended", () => hasExitStatus(program.ID));
    await startAgent();
    expect(eventLines(await allocation("jar", "failed"))).toContain("Terminated: Exit Code: 7");
    expect(await page()).toBe("hello from the disk\n");
    const inGuest = ["alloc", "exec", "-i=false", machine.ID, "cat", "/www/index.html"];
    expect(await drover(inGuest, folder, agent.address)).toEqual({ code: 0, out: "hello from the disk\n" });

    for (const job of ["machine", "command"]) await agent.call(`/v1/job/${job}`, undefined, "DELETE");
    expect(eventLines(await allocation("command", "complete"))).toContain("Terminated: Exit Code: 130, Signal: 2");
    expect(eventLines(await allocation("machine", "complete"))).toContain("Terminated: Exit Code: 0");
    expect(logOf(machine).match(/booted|shutting down/g)).toEqual(["booted", "shutting down"]);
    for (const row of [command, program]) {
      const numbers = logOf(row).trim().split("\n").map(Number);
      expect(numbers).toEqual(numbers.map((_, at) => at + 1));
    }
  });

  test("the events of a task say that it ran out of memory", async () => {
    const row = await runJob(
      "greedy",
      { Driver: "exec", Config: { command: "tail", args: ["/dev/zero"] } },
      {},
      "failed",
    );
    expect(eventLines(row).join("\n")).toContain("OOM Killed");
  });

  test("the helper processes of an isolated task need less than 1 MiB", async () => {
    const task = await harness.start(harness.request("exec sleep 1000"));
    const shell = Number(readFileSync(join(harness.folder, "supervisor/runs", `${task.runId}.shell`), "utf8"));
    const helpers = (): number[] =>
      readdirSync("/proc")
        .map(Number)
        .filter((pid) => processStat(pid)?.group === shell);
    await until("runc has left", () => helpers().length === 4);
    const reports = [...helpers(), processStat(task.pid)?.parent].map((pid) =>
      readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"),
    );
    const kibibytes = reports.reduce((sum, report) => sum + Number(/Anonymous:\s+(\d+)/.exec(report)?.[1]), 0);
    expect(kibibytes).toBeLessThan(1024);
  });
});

suite("detection", () => {
  test.each([
    [exec, { ownUid: 1000 }, "start the agent as root"],
    [java, { ownUid: 1000 }, "or enable raw_exec"],
    [java, { hostEnv: { PATH: "/nowhere" } }, "install a Java runtime"],
    [qemu, { hostEnv: { PATH: "/nowhere" } }, "install QEMU"],
  ])("an undetected driver says what to do (%#)", async (plugin, context, advice) => {
    const { detected, description } = await harness.driver(plugin, {}, {}, context).fingerprint();
    expect([detected, description]).toEqual([false, expect.stringContaining(advice)]);
  });

  test.each([java, qemu])("$name reports its version", async (plugin) => {
    expect((await harness.driver(plugin).fingerprint()).attributes[`driver.${plugin.name}.version`]).toMatch(/^\d+/);
  });

  test("without root, java runs a class as a plain process if raw_exec is enabled", async () => {
    const request = { ...harness.request(""), config: { class: "Counter", class_path: jar, args: ["3"] } };
    writeFileSync(join(request.taskDirectory, "local/stop"), "");
    const task = await harness.start(request, harness.driver(java, {}, { isOptional: true }, { ownUid: 1000 }));
    expect(await task.exited).toMatchObject({ code: 3 });
  });
});

function startMachine(config: object, options: Record<string, unknown> = {}): ReturnType<DriverHarness["start"]> {
  const request = harness.request("", { resources: { cpuMhz: 500, memoryMb: 256, memoryMaxMb: 0 } });
  writeFileSync(join(request.taskDirectory, "local/a,b.img"), Buffer.alloc(65_536));
  symlinkSync("/etc/passwd", join(request.taskDirectory, "local/link.img"));
  return harness.start(
    { ...request, config: { image_path: "local/a,b.img", ...config } },
    harness.driver(qemu, options),
  );
}

suite("qemu", () => {
  test.each([
    [{ image_path: "/etc/passwd" }, "not in the allowed paths"],
    [{ image_path: "/usr/../etc/passwd" }, "not in the allowed paths"],
    [{ image_path: "local/link.img" }, "not in the allowed paths"],
    [{ args: ["-smp", "2", "-drive", "file=/x"] }, '"-drive" is not in args_allowlist'],
    [{ machine_type: "pc,firmware=/x" }, "machine_type may contain only"],
    [{ emulator: "x/../sh" }, "emulator may contain only"],
    [{ port_map: { web: 80 } }, 'unknown port "web"'],
    [{ port_map: { web: "80,smb=/" } }, "must be a port"],
  ])("%j is refused (CVE-2021-43415)", (config, message) =>
    expect(startMachine(config, { args_allowlist: ["-smp"], image_paths: ["/usr"] })).rejects.toThrow(message),
  );

  test("QEMU and a guest that uses all its memory fit into the memory of the task", async () => {
    const task = await startMachine({ args: ["-nic", "none", "-mem-prealloc"] });
    await task.printed("SeaBIOS");
    const files = ["memory.max", "memory/memory.limit_in_bytes"].map(
      (name) => `/proc/${task.pid}/root/sys/fs/cgroup/${name}`,
    );
    expect(files.filter(existsSync).map((file) => Number(readFileSync(file, "utf8")))).toEqual([256 * 2 ** 20]);
  });

  test.for(["tcg", "kvm"])(
    "a machine with a downloaded image starts as nobody with %s",
    async (accelerator, { skip }) => {
      if (accelerator === "kvm" && !existsSync("/dev/kvm")) skip();
      const task = await startMachine({ accelerator, args: ["-nic", "none"] });
      await task.printed("SeaBIOS");
      expect(statSync(`/proc/${task.pid}`).uid).toBe(65_534);
    },
  );
});
