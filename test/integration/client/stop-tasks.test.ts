/**
 * A stopped agent leaves its tasks running. These tests check that its log says so, and that a command can end them.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { AgentProcess, freePorts, killStrays, scriptJob, until } from "#test/support";

const DROVER = join(import.meta.dirname, "../../../bin/drover");
let folder: string;
let agent: AgentProcess;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "drover-stop-"));
  writeFileSync(
    join(folder, "agent.hcl"),
    'server { enabled = true }\nclient { enabled = true }\nplugin "raw_exec" {\n  config { enabled = true }\n}\n',
  );
  agent = await start();
});

afterEach(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true });
});

async function start(): Promise<AgentProcess> {
  return AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, await freePorts());
}

function stopTasks(...options: readonly string[]): { readonly status: number | null; readonly output: string } {
  const run = spawnSync(process.execPath, [DROVER, "agent", "stop-tasks", ...options], { encoding: "utf8" });
  return { status: run.status, output: run.stdout + run.stderr };
}

/** Returns the process of a task, which writes its pid to a file at every start. */
function taskOf(name: string): Promise<ProcessIdentity> {
  const path = join(folder, name);
  return until(`${name} runs`, () => (existsSync(path) ? identify(Number(readFileSync(path, "utf8"))) : undefined));
}

test("an agent that stops names the tasks that keep running, and one command ends all of them", async () => {
  const names = ["one", "two"];
  // The first task needs a moment to clean up. The second needs longer than its kill_timeout allows.
  const onSignal = (name: string): string => `sleep ${name === "one" ? 0.2 : 4}; touch ${folder}/${name}.done; exit`;
  const tasks = names.map((name) => ({
    Name: name,
    KillSignal: "SIGUSR1",
    KillTimeout: name === "one" ? 20e9 : 1e8,
    Driver: "raw_exec",
    Config: {
      command: "/bin/sh",
      args: ["-c", `trap "${onSignal(name)}" USR1; echo $$ >${folder}/${name}; sleep 900 & wait`],
    },
    Resources: { CPU: 20, MemoryMB: 16 },
  }));
  const RestartPolicy = { Attempts: 5, Interval: 60e9, Delay: 1e8, Mode: "fail" };
  const TaskGroups = [{ Name: "work", Count: 1, Tasks: tasks, RestartPolicy, EphemeralDisk: { SizeMB: 300 } }];
  await agent.call("/v1/jobs", { Job: { ID: "web", Name: "web", Type: "service", Datacenters: ["*"], TaskGroups } });
  const running = await Promise.all(names.map(taskOf));
  const data = join(folder, "data");

  const refused = stopTasks("-data-dir", data);
  expect([refused.status, refused.output]).toEqual([1, expect.stringContaining("is in use by process") as string]);
  expect(running.every(isSame)).toBe(true);

  await agent.stop();
  expect(agent.output).toContain("2 tasks keep running: web.work[0]/one, web.work[0]/two");
  expect(agent.output).toContain("unless the servers mark this node as down first");
  expect(agent.output).toContain(`drover agent stop-tasks -data-dir ${data}`);
  expect(running.every(isSame)).toBe(true);

  const supervisorFile = readFileSync(join(data, "client/supervisor/supervisor.json"), "utf8");
  const supervisor = JSON.parse(supervisorFile.split("\n")[1] as string) as ProcessIdentity;
  const stopped = stopTasks("-data-dir", data);
  expect([stopped.status, stopped.output]).toEqual([0, expect.stringContaining("2 tasks were ended") as string]);
  expect([...running, supervisor].filter(isSame)).toEqual([]);
  expect(names.filter((name) => existsSync(join(folder, `${name}.done`)))).toEqual(["one"]);
  expect(stopTasks("-config", join(folder, "agent.hcl"), "-data-dir", data).output).toContain("No task was running");

  for (const name of names) rmSync(join(folder, name));
  agent = await start();
  await Promise.all(names.map(taskOf));
});

test("batch work that exits with 0 at the signal of stop-tasks does not count as complete", async () => {
  const script = `trap "exit 0" INT; echo $$ >${folder}/work; sleep 900 & wait`;
  const group = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
  await agent.call("/v1/jobs", scriptJob("work", script, { type: "batch", group }));
  await taskOf("work");
  await agent.stop();
  expect(stopTasks("-data-dir", join(folder, "data")).status).toBe(0);
  agent = await start();
  const status = await until("the allocation has ended", async () => {
    const allocations = await agent.call<{ ClientStatus: string }[]>("/v1/job/work/allocations");
    return allocations.map(({ ClientStatus }) => ClientStatus).find((each) => each === "complete" || each === "failed");
  });
  expect(status).toBe("failed");
});

test("stop-tasks fails if the supervisor stops answering while a task still runs", async () => {
  const supervisor = `$(cut -d ' ' -f 4 /proc/$PPID/stat)`;
  const script = `trap "sleep 1; kill -STOP ${supervisor}" INT; echo $$ >${folder}/work; sleep 900 & wait; wait`;
  await agent.call("/v1/jobs", scriptJob("work", script, { task: { KillTimeout: 30e9 } }));
  const task = await taskOf("work");
  await agent.stop();
  const stopped = stopTasks("-data-dir", join(folder, "data"));
  expect([stopped.status, stopped.output]).toEqual([1, expect.stringContaining("may still be running") as string]);
  expect(isSame(task)).toBe(true);
}, 60_000);

test("stop-tasks fails if the files of a running task's run are gone", async () => {
  await agent.call("/v1/jobs", scriptJob("work", `echo $$ >${folder}/work; exec sleep 900`));
  await until("the agent has recorded the start", async () => {
    const allocations = await agent.call<{ ClientStatus: string }[]>("/v1/job/work/allocations");
    return allocations[0]?.ClientStatus === "running";
  });
  const task = await taskOf("work");
  await agent.stop();
  rmSync(join(folder, "data/client/supervisor/runs"), { recursive: true });
  const stopped = stopTasks("-data-dir", join(folder, "data"));
  process.kill(task.pid, "SIGKILL");
  expect([stopped.status, stopped.output]).toEqual([
    1,
    expect.stringContaining("running: work.work[0]/main") as string,
  ]);
});
