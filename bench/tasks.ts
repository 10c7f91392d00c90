import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { supervisorPlaces } from "#client/supervisor";
import { AgentProcess, BUSYBOX_IMAGE, ContainerDaemon, ContainerNode, scriptJob, until } from "#test/support";
import { report } from "./ratio.ts";

const CONTAINER_PAIRS = 5;
const SHORT_PAIRS = 3;
const SHORT_TASKS = 500;
const FIRST_TASKS = 20;
const ADDED_TASKS = 200;
const LIMIT_MS = 600_000;

/** A program that starts the same processes as the short tasks, eight at a time, and reads their output. */
const SPAWNER = `let left = ${SHORT_TASKS};
const next = () => left-- > 0 && require("node:child_process").execFile("/bin/sh", ["-c", "true"], next);
for (let lane = 0; lane < 8; lane++) next();`;

export async function tasks(): Promise<boolean> {
  return [await containerStart(), await shortTasks(), await taskMemory()].every(Boolean);
}

/**
 * Compares the start of a job of two containers with two `docker run` commands. Both are timed until dockerd records
 * the second start.
 */
async function containerStart(): Promise<boolean> {
  if (!ContainerDaemon.isAvailable("docker")) {
    process.stdout.write(
      "missed  the start of containers can only be measured as root, with dockerd and busybox-static\n",
    );
    return false;
  }
  const node = await ContainerNode.start("docker");
  try {
    const ratios: number[] = [];
    for (let pair = 0; pair <= CONTAINER_PAIRS; pair++)
      ratios.push((await jobStartMs(node, `pair-${pair}`)) / (await directStartMs(node.daemon)));
    report({ name: "the first job, which also loads the driver, ÷ two docker run", values: ratios.slice(0, 1) });
    return report({ name: "a job with two containers ÷ two docker run", values: ratios.slice(1), atMost: 1.5 });
  } finally {
    await node.stop();
  }
}

async function jobStartMs(node: ContainerNode, jobId: string): Promise<number> {
  const task = { Driver: "docker", Config: { image: BUSYBOX_IMAGE } };
  const group = {
    Name: "both",
    Tasks: ["a", "b"].map((name) => ({ ...task, Name: name, Resources: { CPU: 20, MemoryMB: 32 } })),
  };
  const beganMs = Date.now();
  await node.agent.call("/v1/jobs", { Job: { ID: jobId, TaskGroups: [group] } });
  const { ID: allocId } = await until("both tasks have started", async () =>
    (await node.allocations(jobId)).find(({ TaskStates }) =>
      ["a", "b"].every((name) => TaskStates?.[name]?.Events.some(({ Type }) => Type === "Started")),
    ),
  );
  return (await lastStartMs(node.daemon, await node.daemon.containers(allocId))) - beganMs;
}

async function directStartMs(daemon: ContainerDaemon): Promise<number> {
  const beganMs = Date.now();
  const ids = await Promise.all([1, 2].map(() => daemon.command("run", "--detach", BUSYBOX_IMAGE)));
  return (await lastStartMs(daemon, ids)) - beganMs;
}

async function lastStartMs(daemon: ContainerDaemon, ids: readonly string[]): Promise<number> {
  const times = await daemon.command("inspect", "--format={{.State.StartedAt}}", ...ids);
  return Math.max(...times.split("\n").map((time) => Date.parse(time)));
}

async function shortTasks(): Promise<boolean> {
  const [ratios, seconds]: [number[], number[]] = [[], []];
  for (let pair = 0; pair < SHORT_PAIRS; pair++)
    await withAgent(async (agent) => {
      await runJob(agent, "first", "true", 1, "Complete");
      const plainMs = await timeMs(() => once(spawn(process.execPath, ["-e", SPAWNER], { stdio: "inherit" }), "exit"));
      const ownMs = await timeMs(() => runJob(agent, "short", "true", SHORT_TASKS, "Complete"));
      ratios.push(ownMs / plainMs);
      seconds.push(ownMs / 1000);
    });
  report({ name: `${SHORT_TASKS} short tasks, in seconds`, values: seconds });
  return report({ name: `${SHORT_TASKS} short tasks ÷ spawning their processes`, values: ratios, atMost: 3 });
}

function taskMemory(): Promise<boolean> {
  return withAgent(async (agent, folder) => {
    await runJob(agent, "first", "exec sleep 900", FIRST_TASKS, "Running");
    const beforeMib = ownMemoryMib(folder);
    await runJob(agent, "added", "exec sleep 900", ADDED_TASKS, "Running");
    return report({
      name: "MiB of Drover's processes for each additional task",
      values: [(ownMemoryMib(folder) - beforeMib) / ADDED_TASKS],
      atMost: 1,
    });
  });
}

/**
 * Adds up the proportional set size (PSS) of the supervisor, the agent and the shells that wrap the tasks. The agent
 * and the shells are recognized by `folder` in their command lines.
 */
function ownMemoryMib(folder: string): number {
  const supervisor = readFileSync(supervisorPlaces(join(folder, "state/supervisor")).self, "utf8");
  const supervisorPid = /"pid":(\d+)/.exec(supervisor)?.[1];
  let sumKib = 0;
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      if (pid === supervisorPid || readFileSync(`/proc/${pid}/cmdline`, "latin1").includes(folder))
        sumKib += Number(/Pss:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1]);
    } catch {
      // The process has exited in the meantime.
    }
  }
  return sumKib / 1024;
}

async function withAgent<T>(measure: (agent: AgentProcess, folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), "drover-bench-"));
  const places = `state_dir = "${folder}/state"\nalloc_dir = "${folder}/alloc"`;
  const room = "cpu_total_compute = 100000\nmemory_total_mb = 100000\ndisk_total_mb = 100000\ndisk_free_mb = 100000";
  writeFileSync(join(folder, "agent.hcl"), `log_level = "info"\nclient {\n${places}\n${room}\n}\n`);
  const agent = await AgentProcess.start(["-dev", "-config", join(folder, "agent.hcl")], folder);
  try {
    return await measure(agent, folder);
  } finally {
    await agent.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function runJob(agent: AgentProcess, jobId: string, script: string, count: number, state: string): Promise<void> {
  await agent.call("/v1/jobs", scriptJob(jobId, script, { type: "batch", count }));
  const summary = () => agent.call<{ Summary: { work: Record<string, number> } }>(`/v1/job/${jobId}/summary`);
  await until(`${count} tasks are ${state}`, async () => (await summary()).Summary.work[state] === count, LIMIT_MS);
}

async function timeMs(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}
