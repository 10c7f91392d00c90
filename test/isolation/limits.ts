import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { hierarchies } from "#client/cgroup";
import type { TaskUsage } from "#client/driver/contract";
import { exec } from "#client/driver/exec";
import { rawExec } from "#client/driver/raw-exec";
import { identify } from "#client/process";
import { type DriverHarness, until } from "./harness.ts";

const MIB = 1024 * 1024;

/**
 * The checks of resource limits. They must pass under both cgroup v1 and v2, so they also run in a virtual machine,
 * without vitest.
 */
export const limitChecks: ReadonlyMap<string, (harness: DriverHarness) => Promise<void>> = new Map([
  ["a task that exceeds its memory is reported as killed for that reason", memoryLimit],
  ["memory_max is the hard limit", memoryMax],
  ["a task cannot have more processes than pids_limit", processLimit],
  ["a task cannot leave its cores", coreLimit],
  ["busy tasks share a core in the ratio of their cpu", processorShares],
  ["the usage includes the children of a task", memoryUsage],
  ["daemons and control groups end with their task, also with raw_exec", noLeftovers],
]);

function allocate(megabytes: number): string {
  return `exec dd if=/dev/zero of=/dev/null bs=${megabytes}M count=1`;
}

async function memoryLimit(harness: DriverHarness): Promise<void> {
  assert.equal((await harness.run(allocate(16))).code, 0);
  assert.deepEqual(await harness.run(allocate(48)), { code: 137, signal: 9, oomKilled: true, output: "" });
  assert.equal((await harness.run("kill -9 $$")).oomKilled, false);
}

async function memoryMax(harness: DriverHarness): Promise<void> {
  const resources = { cpuMhz: 1000, memoryMb: 32, memoryMaxMb: 64 };
  assert.equal((await harness.run(allocate(48), { resources })).code, 0);
  assert.equal((await harness.run(allocate(80), { resources })).oomKilled, true);
}

async function processLimit(harness: DriverHarness): Promise<void> {
  const script = "for count in $(seq 40); do sleep 100 & echo $count; done";
  const { output } = await harness.run(script, {}, harness.driver(exec, { pids_limit: 20 }));
  // The script and the first process of the container also count towards the limit.
  assert.match(output, /\n18\n.*fork/);
}

async function coreLimit(harness: DriverHarness): Promise<void> {
  const { output } = await harness.run("taskset ff grep Cpus_allowed_list /proc/self/status", { cores: [0] });
  assert.equal(output, "Cpus_allowed_list:\t0\n");
}

async function usageOf(harness: DriverHarness, runId: string): Promise<TaskUsage> {
  const usage = await harness.exec.usage(runId);
  assert.ok(usage.ok);
  return usage.value;
}

async function processorShares(harness: DriverHarness): Promise<void> {
  const spin = async (cpuMhz: number): Promise<string> => {
    const resources = { cpuMhz, memoryMb: 32, memoryMaxMb: 0 };
    return (await harness.start(harness.request("while :; do :; done", { cores: [0], resources }))).runId;
  };
  const seconds = async (runId: string): Promise<number> => {
    const usage = await usageOf(harness, runId);
    return usage.userSeconds + usage.systemSeconds;
  };
  const [small, large] = [await spin(500), await spin(2000)];
  const [smallBefore, largeBefore] = [await seconds(small), await seconds(large)];
  await until("the large task has computed for a second", async () => (await seconds(large)) > largeBefore + 1);
  const ratio = ((await seconds(large)) - largeBefore) / ((await seconds(small)) - smallBefore);
  for (const runId of [small, large]) await harness.exec.signal(runId, "SIGKILL");
  assert.ok(ratio > 2.5 && ratio < 6.5, `the ratio is ${ratio} instead of 4`);
}

async function memoryUsage(harness: DriverHarness): Promise<void> {
  const { runId } = await harness.start(harness.request("dd if=/dev/zero bs=20M count=1 | sleep 1000"));
  await until("the memory is counted", async () => (await usageOf(harness, runId)).rssBytes >= 20 * MIB);
  assert.ok((await usageOf(harness, runId)).rssBytes < 32 * MIB);
}

async function noLeftovers(harness: DriverHarness): Promise<void> {
  for (const driver of [harness.driver(rawExec), harness.driver(exec, { default_pid_mode: "host" })]) {
    const task = await harness.start(harness.request("setsid sh -c 'echo $$; exec sleep 1000' & wait"), driver);
    await task.printed("\n");
    assert.ok(identify(Number(task.output())));
    assert.notDeepEqual(tracesOf(task.runId), []);
    await driver.signal(task.runId, "SIGTERM");
    await task.exited;
    assert.deepEqual(tracesOf(task.runId), []);
    await until("the daemon has ended", () => identify(Number(task.output())) === undefined);
  }
}

function tracesOf(runId: string): string[] {
  const folders = [...hierarchies().roots.map((root) => join(root, "drover.slice")), "/run/drover/containers"];
  return folders
    .flatMap((folder) => (existsSync(folder) ? readdirSync(folder) : []))
    .filter((name) => name.includes(runId));
}
