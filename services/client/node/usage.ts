import { createHash } from "node:crypto";
import type { AllocResourceUsage, CpuStats, MemoryStats, ResourceUsage, TaskResourceUsage } from "#core/model";
import type { AllocCounters } from "#core/rpc";
import type { AllocRunner } from "#client/alloc";
import type { TaskUsage } from "#client/driver/contract";

interface Sample {
  readonly atMs: number;
  readonly usage: TaskUsage;
}

/** Adds up the counters of an allocation's running tasks. If a driver does not answer, the result is undefined. */
export async function readCounters(
  runner: AllocRunner,
): Promise<Pick<AllocCounters, "runs" | "cpuSeconds" | "memoryBytes"> | undefined> {
  const tasks = runner.liveTasks();
  const answers = await Promise.all(tasks.map(({ driver, runId }) => driver.usage(runId)));
  const usages = answers.flatMap((answer) => (answer.ok ? [answer.value] : []));
  if (usages.length === 0 || usages.length < tasks.length) return undefined;
  return {
    // The servers limit the size of an answer, whatever the number of tasks.
    runs: createHash("sha256")
      .update(tasks.map(({ runId }) => runId).join())
      .digest("base64url"),
    cpuSeconds: usages.reduce((sum, { userSeconds, systemSeconds }) => sum + userSeconds + systemSeconds, 0),
    memoryBytes: Math.round(usages.reduce((sum, { rssBytes }) => sum + rssBytes, 0)),
  };
}

/** Measures the resources that allocations use. CPU times are percentages of the time since the last call. */
export class UsageSampler {
  readonly #last = new Map<string, Sample>();
  readonly #coreMhz: number;

  constructor(coreMhz: number) {
    this.#coreMhz = coreMhz;
  }

  /** Returns the usage of all running tasks, or only of `task` if it is not empty. */
  async usage(runner: AllocRunner, task: string, nowMs: number): Promise<AllocResourceUsage> {
    const tasks = new Map<string, TaskResourceUsage>();
    for (const live of runner.liveTasks()) {
      if (task !== "" && live.task !== task) continue;
      const used = await live.driver.usage(live.runId);
      if (!used.ok) continue;
      const resourceUsage = this.#measured(live.runId, used.value, nowMs);
      tasks.set(live.task, { resourceUsage, timestampMs: nowMs, pids: null });
    }
    const all = [...tasks.values()].flatMap(({ resourceUsage }) => (resourceUsage ? [resourceUsage] : []));
    return { resourceUsage: sumOf(all), tasks: Object.fromEntries(tasks), timestampMs: all.length === 0 ? 0 : nowMs };
  }

  #measured(runId: string, usage: TaskUsage, atMs: number): ResourceUsage {
    const before = this.#last.get(runId);
    this.#last.set(runId, { atMs, usage });
    const seconds = before === undefined ? 0 : (atMs - before.atMs) / 1000;
    const share = (now: number, then: number | undefined): number =>
      seconds <= 0 || then === undefined ? 0 : Math.max(0, (100 * (now - then)) / seconds);
    const userMode = share(usage.userSeconds, before?.usage.userSeconds);
    const systemMode = share(usage.systemSeconds, before?.usage.systemSeconds);
    const cpuStats: CpuStats = {
      ...noCpu,
      userMode,
      systemMode,
      percent: userMode + systemMode,
      totalTicks: ((userMode + systemMode) / 100) * this.#coreMhz,
      measured: ["System Mode", "User Mode", "Percent"],
    };
    const memoryStats: MemoryStats = {
      ...noMemory,
      rss: usage.rssBytes,
      usage: usage.rssBytes,
      measured: ["RSS", "Usage"],
    };
    return { cpuStats, memoryStats, deviceStats: [] };
  }
}

const noCpu: CpuStats = {
  systemMode: 0,
  userMode: 0,
  totalTicks: 0,
  throttledPeriods: 0,
  throttledTime: 0,
  percent: 0,
  measured: null,
};

const noMemory: MemoryStats = {
  rss: 0,
  cache: 0,
  swap: 0,
  usage: 0,
  maxUsage: 0,
  kernelUsage: 0,
  kernelMaxUsage: 0,
  mappedFile: 0,
  measured: null,
};

function sumOf(usages: readonly ResourceUsage[]): ResourceUsage {
  let [cpuStats, memoryStats] = [noCpu, noMemory];
  for (const { cpuStats: cpu, memoryStats: memory } of usages) {
    if (cpu) cpuStats = { ...sumFields(cpuStats, cpu), measured: cpu.measured };
    if (memory) memoryStats = { ...sumFields(memoryStats, memory), measured: memory.measured };
  }
  return { cpuStats, memoryStats, deviceStats: [] };
}

function sumFields<T extends CpuStats | MemoryStats>(left: T, right: T): T {
  const sums = Object.entries(left).map(([name, value]) => {
    const other = right[name as keyof T];
    return [name, typeof value === "number" && typeof other === "number" ? value + other : value];
  });
  return Object.fromEntries(sums) as T;
}
