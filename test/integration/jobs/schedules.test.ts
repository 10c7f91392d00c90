import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  type AgentPorts,
  AgentProcess,
  drover,
  freePorts,
  killStrays,
  scriptJob,
  until,
  WatchedJob,
} from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-schedules-"));
const data = join(folder, "data");
const CONFIG = `
server { enabled = true }
client { enabled = true }
plugin "raw_exec" {
  config { enabled = true }
}`;
const SCRIPT = "trap 'echo down; exit 1' INT TERM; echo up; while :; do sleep 1 & wait; done";
const [NEVER, ALWAYS] = ["0 0 * * * 2020", "0 0 * * * *"];
let agent: AgentProcess;
let ports: AgentPorts;

async function startAgent(): Promise<void> {
  ports ??= await freePorts();
  writeFileSync(join(folder, "agent.hcl"), CONFIG);
  agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", data], folder, ports);
}

beforeAll(startAgent);
afterAll(async () => {
  await agent.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const starting = (Start: string) => ({
  type: "service",
  task: { KillTimeout: 30e9, Schedule: { Cron: { Start, End: "0 0" } } },
});

test("a task follows its schedule, unless `alloc pause` overrides it", async () => {
  const job = await WatchedJob.run(agent, data, "shop", SCRIPT, starting(NEVER));
  const { ID } = await job.allocation();
  const pause = (option: string) => drover(["alloc", "pause", option, ID], folder, agent.address);
  await until("the deployment succeeds", async () => (await agent.call<{ Stable: boolean }>("/v1/job/shop")).Stable);
  expect([(await pause("-status")).out, job.read()]).toEqual(["scheduled_pause\n", ""]);
  expect(await pause("-state=sleep")).toMatchObject({ code: 1, out: expect.stringContaining('must be "pause"') });

  await pause("-state=run");
  await job.prints("up\n");
  await agent.stop();
  await startAgent();
  await until("the next agent knows the override", async () => (await pause("-status")).out === "force_run\n");
  await pause("-state=scheduled");
  await job.prints("up\ndown\n");

  await agent.call("/v1/jobs", scriptJob("shop", SCRIPT, starting(ALWAYS)));
  await job.prints("up\ndown\nup\n");
  await pause("-state=pause");
  await job.prints("up\ndown\nup\ndown\n");
  expect(await job.allocation()).toMatchObject({ ClientStatus: "running", TaskStates: { main: { Restarts: 0 } } });
});
