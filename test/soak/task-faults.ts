import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isSame, type ProcessIdentity } from "#client/process";
import {
  type AgentProcess,
  type AllocRow,
  firstJobs,
  freePorts,
  jobNames,
  registerIdleJobs,
  runLastingTask,
  scriptJob,
  SplitRegion,
  startWholeAgent,
  until,
} from "#test/support";
import type { Fault, Trial } from "./fault.ts";

const LASTING = "lasting";

export const forgottenRegion: Fault = {
  name: "forgotten-region",
  what: "the server returns with an empty data directory while a task runs",
  async run(trial) {
    const region = await startRegion(trial);
    const task = await runLastingTask(region.server, trial.folder, LASTING);
    await region.restartServer("empty");
    await until("the node says what the region has forgotten", async () =>
      (await region.node())?.StatusDescription.includes("has forgotten 1 allocation"),
    );
    await expectUntouched(region.server, trial, task);
    await until("the node logs what is missing", () =>
      region.client.output.includes("the region does not know 1 allocation of this node"),
    );
  },
};

export const replayingServer: Fault = {
  name: "replaying-server",
  what: "a client reconnects while the server replays its log",
  async run(trial) {
    const region = await startRegion(trial);
    const task = await runLastingTask(region.server, trial.folder, LASTING);
    const count = 20 + trial.random.below(100);
    await registerIdleJobs(region.server, 1, count);
    await region.server.kill();
    const restarting = region.restartServer();
    const first = await firstJobs(region.server.address, restarting);
    assert.deepEqual(first, [...jobNames(count), LASTING].toSorted(), "the first answer after the start");
    await restarting;
    await expectUntouched(region.server, trial, task);
    await expectOneAllocation(region.server, LASTING);
  },
};

export const stoppedAgent: Fault = {
  name: "stopped-agent",
  what: "an agent is stopped for longer than its nodes may be silent, and continues",
  async run(trial) {
    const agent = await startWholeAgent(trial.folder, await freePorts());
    trial.afterwards(() => agent.stop());
    const task = await runLastingTask(agent, trial.folder, LASTING);
    agent.signal("SIGSTOP");
    await sleep(6000 + trial.random.below(4000));
    agent.signal("SIGCONT");
    await expectUntouched(agent, trial, task);
    await expectOneAllocation(agent, LASTING);
    await until("the server logs its pause", () =>
      agent.output.includes("this server was suspended, so its nodes get more time to report"),
    );
  },
};

export const finishedWhileCutOff: Fault = {
  name: "finished-while-cut-off",
  what: "a batch task ends while its client is stopped, or while its server is away",
  async run(trial) {
    const { folder, random } = trial;
    const region = await startRegion(trial);
    const runs = (): string[] => readFileSync(join(folder, "runs"), "utf8").split("\n").filter(Boolean);
    const script = `echo run >>${folder}/runs; while [ ! -e ${folder}/go ]; do sleep 0.1; done; echo end >>${folder}/runs`;
    await region.server.call("/v1/jobs", scriptJob("once", script, { type: "batch" }));
    await until(
      "the task runs",
      async () => (await allocationsOf(region.server, "once"))[0]?.ClientStatus === "running",
    );
    const endTask = async (): Promise<void> => {
      writeFileSync(join(folder, "go"), "");
      await until("the task has ended", () => runs().length > 1);
    };
    if (random.below(2) === 0) {
      region.client.signal("SIGSTOP");
      await endTask();
      await until("the node is down", async () => (await region.node())?.Status === "down");
      region.client.signal("SIGCONT");
    } else {
      await region.server.kill();
      await endTask();
      await region.restartServer();
    }
    await until(
      "the job is done",
      async () => (await region.server.call<{ Status: string }>("/v1/job/once")).Status === "dead",
    );
    await runProbe(region.server, trial);
    assert.deepEqual(runs(), ["run", "end"]);
  },
};

async function startRegion(trial: Trial): Promise<SplitRegion> {
  const region = await SplitRegion.start(trial.folder);
  trial.afterwards(() => region.stop());
  return region;
}

/** Runs a short job. When it is over, the client has acted on everything that the server sent it before. */
async function runProbe(agent: AgentProcess, trial: Trial): Promise<void> {
  await agent.call("/v1/jobs", scriptJob("probe", `echo ${trial.folder}`, { type: "batch" }));
  await until("a new job has run", async () =>
    (await allocationsOf(agent, "probe")).some((row) => row.ClientStatus === "complete"),
  );
}

async function expectUntouched(agent: AgentProcess, trial: Trial, task: ProcessIdentity): Promise<void> {
  await runProbe(agent, trial);
  assert.ok(isSame(task), "the running task was killed");
}

async function expectOneAllocation(agent: AgentProcess, job: string): Promise<void> {
  const rows = (await allocationsOf(agent, job)).map((row) => [row.DesiredStatus, row.ClientStatus]);
  assert.deepEqual(rows, [["run", "running"]], "the allocations of the task that went on");
}

function allocationsOf(agent: AgentProcess, job: string): Promise<AllocRow[]> {
  return agent.call<AllocRow[]>(`/v1/job/${job}/allocations`);
}
