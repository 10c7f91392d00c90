import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type AgentPorts, AgentProcess, drover, freePorts, scriptJob, until } from "#test/support";
import { allocationsOf, RunningCommand } from "./terminal.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-job-logs-"));
const CONFIG = `server { enabled = true }
client {
  enabled = true
  gc_keep_logs_mb = 10
}
plugin "raw_exec" {
  config { enabled = true }
}
`;
let ports: AgentPorts;
let agent: AgentProcess;

const start = () => AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);
const run = (...args: string[]) => drover(args, folder, agent.address);

beforeAll(async () => {
  writeFileSync(join(folder, "agent.hcl"), CONFIG);
  ports = await freePorts();
  agent = await start();
}, 60_000);

afterAll(async () => {
  await agent.stop();
  await run("agent", "stop-tasks", "-data-dir", join(folder, "data"));
  rmSync(folder, { recursive: true, force: true });
}, 60_000);

test("the lines of two instances that take turns are in order, even after the job is collected", async () => {
  const turn = `until grep -qs "turn $((n - 1))" ../../*/alloc/logs/main.stdout.0 || [ $n = 0 ]; do sleep 0.05; done`;
  const script = `for n in $(seq $NOMAD_ALLOC_INDEX 2 5); do ${turn}; sleep 0.05; echo turn $n; done`;
  await agent.call("/v1/jobs", scriptJob("turns", script, { type: "batch", count: 2 }));
  await allocationsOf(agent, "turns", "complete", 2);
  const merged = await run("job", "logs", "turns");
  const expected = [0, 1, 2, 3, 4, 5].map((count) => `turns.work[${count % 2}] main | turn ${count}\n`);
  expect(merged.out.replace(/^\w{8} /gm, "")).toBe(expected.join(""));

  await until("the servers and the node have collected the job", async () => {
    await fetch(`${agent.address}/v1/system/gc`, { method: "PUT" });
    const [known, kept] = [
      await agent.call<unknown[]>("/v1/allocations"),
      await agent.call<unknown[]>("/v1/client/logs/kept"),
    ];
    return known.length === 0 && kept.length === 2;
  });
  const [node] = await agent.call<{ ID: string }[]>("/v1/nodes");
  expect(await agent.call("/v1/client/logs/kept")).toMatchObject([{ NodeID: node?.ID }, { NodeID: node?.ID }]);
  expect(await run("job", "logs", "-all", "turns")).toEqual(merged);
  expect(await run("alloc", "logs", merged.out.slice(0, 8))).toEqual({ code: 0, out: "turn 0\nturn 2\nturn 4\n" });
  expect(await agent.call("/v1/client/logs/kept?namespace=other")).toEqual([]);
}, 120_000);

test("job logs -f neither loses nor repeats lines when the agent is killed, and picks up a new instance", async () => {
  const script = "echo started >&2; n=0; while :; do echo $n; n=$((n + 1)); sleep 0.1; done";
  await agent.call("/v1/jobs", scriptJob("web", script));
  const follower = await RunningCommand.start(agent, ["job", "logs", "-f", "-n=-1", "web"], { rows: 24, columns: 80 });
  const numbers = () => [...follower.output.matchAll(/\[0\] main \|.\[0m (\d+)\D/g)].map((line) => Number(line[1]));
  await follower.sees(/\[\d\dm\w{8} web\.work\[0\] main \|/);
  await agent.kill();
  await follower.sees(/Cannot read the logs on node/);
  const before = numbers().length;
  agent = await start();
  await agent.call("/v1/jobs", scriptJob("web", script, { count: 2 }));
  await follower.sees(/\[1\] main !.\[0m started/);
  await until("the first instance continues", () => numbers().length > before);
  follower.type("\x03");
  expect(await follower.session.exited).toBe(0);
  expect(numbers()).toEqual(numbers().map((_, index) => index));
}, 120_000);

test("if no task of a job could start, job logs says so and suggests job why", async () => {
  const task = { Name: "main", Driver: "raw_exec", Config: { command: "/missing" } };
  await agent.call("/v1/jobs", { Job: { ID: "broken", TaskGroups: [{ Name: "work", Tasks: [task] }] } });
  await allocationsOf(agent, "broken", "failed", 1);
  expect((await run("job", "logs", "broken")).out).toContain("has started. To see why, run: drover job why broken");
}, 120_000);
