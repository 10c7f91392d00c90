import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { orThrow, Prng, uuidFrom } from "#core/base";
import { stateHash } from "#core/fsm";
import { EphemeralDisk, Job, newEvaluation, Resources, Task, TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import { createTelemetry } from "#core/telemetry";
import {
  type AgentOptions,
  type DataDirectory,
  openDataDirectory,
  openServer,
  resolveOptions,
  serverIdentity,
  type ServerPart,
} from "#cli/agent";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { FileWrapper } from "#server/keyring";
import { report } from "../ratio.ts";
import { CpuParts } from "./cpu-parts.ts";
import { LoopTurns } from "./loop-turns.ts";
import { SimulatedNodes } from "./simulated-nodes.ts";

const ALLOCATIONS_PER_JOB = 1000;
/** The number of jobs that are placed and reported at the same time. */
const JOBS_AT_ONCE = 4;
const PARTS_OF_RUN = 10;

export interface C2mGoals {
  /** The maximum processor time per allocation. */
  readonly cpuMs: number;
  /** The maximum resident memory per allocation. */
  readonly residentKib?: number;
  /** The minimum speed of the last tenth of the jobs, relative to the first tenth. */
  readonly lastToFirst?: number;
  /** The maximum event-loop delay at p99.9. */
  readonly loopDelayMs?: number;
  /**
   * The maximum processor time of an event-loop turn at p99.9. Other load on the machine hardly affects this figure.
   */
  readonly turnMs?: number;
}

export const c2mGoals: C2mGoals = { cpuMs: 0.1, residentKib: 0.6, lastToFirst: 0.9, loopDelayMs: 30, turnMs: 30 };

export interface C2mRun {
  readonly jobs: number;
  readonly nodes: number;
  /** The number of jobs that run before the measurement begins, to warm up the JIT compiler. */
  readonly warmUpJobs?: number;
  readonly goals: C2mGoals;
}

/**
 * Measures everything that happens to an allocation, in one process: registration, scheduler, plan check, log on disk,
 * state machine, messages to nodes, reports and snapshots. Only the nodes are simulated. Afterwards, the server is
 * opened again from its files, and its state must be the same.
 */
export async function c2mCore(run: C2mRun): Promise<boolean> {
  mkdirSync("dist/bench-data", { recursive: true });
  const folder = join(process.cwd(), mkdtempSync("dist/bench-data/c2m-"));
  try {
    const directory = orThrow(openDataDirectory(folder, {}));
    const hash = await placeAll(directory, run);
    const again = await open(directory);
    const isSame = stateHash(again.consensus.store) === hash.value;
    await again.close();
    return report({ name: "states that differ after a restart", values: [isSame ? 0 : 1], atMost: 0 }) && hash.isMet;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function placeAll(
  directory: DataDirectory,
  { jobs, nodes, warmUpJobs = 0, goals }: C2mRun,
): Promise<{ value: number; isMet: boolean }> {
  const server = await open(directory);
  const simulated = new SimulatedNodes(server.nodes);
  await simulated.start(nodes);
  await runJobs(server, jobs, warmUpJobs);
  globalThis.gc?.();
  const count = jobs * ALLOCATIONS_PER_JOB;
  const before = { rss: process.memoryUsage.rss(), cpu: process.cpuUsage() };
  const cpuParts = new CpuParts();
  await cpuParts.start();
  const turns = new LoopTurns();
  const tenths = await runJobs(server, 0, jobs);
  const loop = await turns.stop();
  const shares = await cpuParts.stop();
  const { user, system } = process.cpuUsage(before.cpu);
  globalThis.gc?.();
  const bytes = (process.memoryUsage.rss() - before.rss) / count;
  check(server.consensus.store, count + warmUpJobs * ALLOCATIONS_PER_JOB);
  const cpuMs = (user + system) / 1000 / count;
  const [first, last] = [tenths[0] as Tenth, tenths.at(-1) as Tenth];
  for (const [part, share] of shares)
    report({ name: `CPU µs per allocation: ${part}`, values: [share * cpuMs * 1000] });
  report({ name: "calibration: µs to hash 1 KiB a hundred times", values: [calibration()] });
  const results = [
    report({
      name: `CPU ms per allocation, ${count} allocations on ${nodes} nodes`,
      values: [cpuMs],
      atMost: goals.cpuMs,
    }),
    report({ name: "resident KiB per allocation", values: [bytes / 1024], atMost: goals.residentKib }),
    report({
      name: "speed of the last tenth ÷ first tenth",
      values: [first.seconds / last.seconds],
      atLeast: goals.lastToFirst,
    }),
    report({ name: "the same by processor time", values: [first.cpuSeconds / last.cpuSeconds] }),
    report({
      name: "event loop delay, ms at p99.9",
      values: [loop.delayMs],
      atMost: goals.loopDelayMs,
    }),
    report({ name: "the same of an idle program beside it", values: [loop.idleDelayMs] }),
    ...(loop.processorMs === undefined
      ? []
      : [report({ name: "CPU ms of a turn at p99.9", values: [loop.processorMs], atMost: goals.turnMs })]),
  ];
  await simulated.settle();
  const value = stateHash(server.consensus.store);
  await server.close();
  return { value, isMet: results.every(Boolean) };
}

/** The time that a tenth of the jobs took. */
interface Tenth {
  readonly seconds: number;
  /** The processor time, which other programs on the machine hardly affect. */
  readonly cpuSeconds: number;
}

/** Registers `count` jobs, a few at a time, and waits until they run. Returns the time that each tenth of them took. */
async function runJobs(server: ServerPart, firstNumber: number, count: number): Promise<Tenth[]> {
  const random = new Prng(3 + firstNumber);
  const tenths: Tenth[] = [];
  let [next, done, beganMs, cpu] = [0, 0, performance.now(), process.cpuUsage()];
  const worker = async (): Promise<void> => {
    while (next < count) {
      await runJob(server, `job-${firstNumber + next++}`, random);
      if (++done % Math.max(1, Math.floor(count / PARTS_OF_RUN)) !== 0) continue;
      const { user, system } = process.cpuUsage(cpu);
      tenths.push({ seconds: (performance.now() - beganMs) / 1000, cpuSeconds: (user + system) / 1e6 });
      [beganMs, cpu] = [performance.now(), process.cpuUsage()];
    }
  };
  await Promise.all(Array.from({ length: JOBS_AT_ONCE }, worker));
  return tenths;
}

/** Registers a job. Resolves when all its allocations are reported as running. */
async function runJob({ consensus, watches }: ServerPart, id: string, random: Prng): Promise<void> {
  const job = jobOf(id);
  const evaluation = newEvaluation(job, "job-register", { id: uuidFrom(random), nowMs: Date.now() });
  const rules = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
  const payload = { ...rules, job, submission: null, evaluation, trackedVersions: 6 };
  orThrow(await consensus.propose({ name: "jobRegister", payload }));
  const running = (): number =>
    consensus.store.allocations.countsOf("default", id)?.group("web").of("run", "running") ?? 0;
  while (running() < ALLOCATIONS_PER_JOB)
    await new Promise<void>((resolve) => watches.park([`job_summaries\u0000default\u0000${id}`], resolve));
}

function jobOf(id: string): Job {
  const resources = empty(Resources, { cpu: 10, memoryMb: 10 });
  const task = empty(Task, { name: "main", driver: "raw_exec", config: { command: "/bin/sleep" }, resources });
  const ephemeralDisk = empty(EphemeralDisk, { sizeMb: 10 });
  const group = empty(TaskGroup, { name: "web", count: ALLOCATIONS_PER_JOB, tasks: [task], ephemeralDisk });
  const place = { namespace: "default", region: "global", datacenters: ["*"], nodePool: "default" };
  return empty(Job, { id, name: id, type: "service", priority: 50, ...place, taskGroups: [group] });
}

function check({ allocations, nodes }: Store, count: number): void {
  if (allocations.size !== count) throw new Error(`${allocations.size} allocations instead of ${count}`);
  const { columns } = nodes;
  for (const slot of nodes.slots()) {
    const isOver =
      columns.usedCpuMhz.get(slot) > columns.cpuMhz.get(slot) ||
      columns.usedMemoryMib.get(slot) > columns.memoryMib.get(slot);
    if (isOver) throw new Error(`node ${nodes.idAt(slot)} is over-committed`);
  }
}

async function open(directory: DataDirectory): Promise<ServerPart> {
  const identity = orThrow(serverIdentity(directory, systemRandom));
  const logger = { log: () => undefined, child: () => logger };
  const stop = (reason: { readonly message: string }): never => {
    throw new Error(reason.message);
  };
  const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, logger, stop };
  const machine = { ...ports, telemetry: orThrow(createTelemetry({}, "bench", ports)) };
  const wrapper = new FileWrapper(directory.keystore);
  const server = orThrow(await openServer(options(directory.root), directory, identity, wrapper, machine as never));
  server.consensus.start();
  await server.consensus.current();
  return server;
}

function options(dataDir: string): AgentOptions {
  const flags = { dev: false, dataDir, server: true, client: false, servers: undefined, bind: "127.0.0.1" };
  return orThrow(resolveOptions({}, flags, "bench"));
}

/** Times a fixed computation. Only the fastest attempt counts, because other programs disturb some of them. */
function calibration(): number {
  const bytes = new Uint8Array(1024).fill(7);
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < 200; attempt++) {
    const beganMs = performance.now();
    let sum = 0;
    for (let round = 0; round < 100; round++) for (const byte of bytes) sum = (Math.imul(sum, 31) + byte) | 0;
    if (sum !== 0) shortestMs = Math.min(shortestMs, performance.now() - beganMs);
  }
  return shortestMs * 1000;
}
