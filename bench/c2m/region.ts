/**
 * Repeats HashiCorp's "two million container challenge" (https://www.hashicorp.com/c2m) on one machine, with three real
 * servers and simulated nodes. docs/benchmarks.md lists the differences.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Crowd } from "#test/clients";
import { type RegionServer, until } from "#test/support";
import { report } from "../ratio.ts";
import { readyNodes, type Servers, termOf, withServers } from "../region/servers.ts";
import { cpuMeter, peakMibOf, sum } from "../usage.ts";

const JOBS = 2000;
const NODES = 6100;
const ALLOCATIONS_PER_JOB = 1000;
const SUBMITTERS = 75;
const NODE_SHAPE = { datacenters: 10, cpuMhz: 20_000, memoryMib: 16_384 };
const PROGRESS_MS = 10_000;
const STALLED_MS = 120_000;

/** HashiCorp's servers had these settings. */
const CONFIG = `server {
  raft_multiplier = 5
  enable_event_broker = false
  default_scheduler_config { scheduler_algorithm = "spread" }
}`;

interface Run {
  readonly servers: Servers;
  readonly crowd: Crowd;
  readonly jobs: number;
  readonly nodes: number;
  /** The processes of the leader, the followers and the simulated nodes. */
  readonly pids: readonly number[];
}

/** Runs the challenge. `scale` multiplies the numbers of jobs and nodes. */
export function c2m(scale: number): Promise<boolean> {
  const [jobs, nodes] = [Math.ceil(JOBS * scale), Math.ceil((Math.ceil(JOBS * scale) * NODES) / JOBS)];
  return withServers(CONFIG, async (servers) => {
    const crowd = await Crowd.join({ servers: servers.map((each) => each.rpcAddress), count: nodes, ...NODE_SHAPE });
    const pids = [...servers.map(({ agent }) => agent.pid), process.pid];
    return measure({ servers, crowd, jobs, nodes, pids }).finally(() => crowd.leave());
  });
}

async function measure(run: Run): Promise<boolean> {
  const { servers, crowd, jobs, nodes, pids } = run;
  const count = jobs * ALLOCATIONS_PER_JOB;
  const term = await termOf(servers[0]);
  const [beganMs, meter] = [performance.now(), cpuMeter(pids)];
  await Promise.all([submitAll(run), awaitReports(run, meter)]);
  for (const server of servers) await until(`all allocations run on ${server.name}`, () => hasAll(server, jobs));
  const [seconds, cpuMs, peaksMib] = [(performance.now() - beganMs) / 1000, meter(), pids.map(peakMibOf)];
  for (const [at, name] of ["leader", "first follower", "second follower", "simulated nodes"].entries()) {
    report({ name: `${name}: CPU seconds`, values: [(cpuMs[at] as number) / 1000] });
    report({ name: `${name}: peak resident MiB`, values: [peaksMib[at] as number] });
  }
  const { messages, slowestCallMs, lostStreams } = crowd.totals;
  report({ name: "messages from and to nodes per allocation", values: [messages / count] });
  return [
    report({ name: `seconds until ${count} allocations run on ${nodes} nodes`, values: [seconds], atMost: 1334 }),
    // Unlike the goal for the elapsed time, this one is equally hard at every scale and on a busy machine.
    report({ name: "CPU ms per allocation in all processes", values: [sum(cpuMs) / count], atMost: 1.2 }),
    report({ name: "peak resident GiB of all processes", values: [sum(peaksMib) / 1024], atMost: 6 }),
    // A real node abandons its stream if a call takes longer than this limit.
    report({ name: "seconds for the slowest call of a node", values: [slowestCallMs / 1000], atMost: 10 }),
    report({ name: "streams that nodes have lost", values: [lostStreams], atMost: 0 }),
    report({ name: "elections", values: [(await termOf(servers[0])) - term], atMost: 0 }),
    report({ name: "nodes that are ready", values: [await readyNodes(servers[0])], atLeast: nodes }),
  ].every(Boolean);
}

async function submitAll({ servers, jobs }: Run): Promise<void> {
  let next = 0;
  const submit = async ({ agent }: RegionServer): Promise<void> => {
    while (next < jobs) await agent.call("/v1/jobs", { Job: jobOf(`c2m-${next++}`) });
  };
  await Promise.all(
    Array.from({ length: SUBMITTERS }, (_, at) => submit(servers[at % servers.length] as RegionServer)),
  );
}

function jobOf(id: string): object {
  const config = { image: "alpine", command: "sleep", args: ["infinity"] };
  const task = {
    Name: "main",
    Driver: "docker",
    Config: config,
    LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
    Resources: { CPU: 50, MemoryMB: 30 },
  };
  const group = { Name: "sleep", Count: ALLOCATIONS_PER_JOB, EphemeralDisk: { SizeMB: 10 }, Tasks: [task] };
  return { ID: id, Type: "service", Datacenters: ["*"], TaskGroups: [{ ...group, Update: { MaxParallel: 0 } }] };
}

/** Prints the progress until the servers have confirmed the reports of all allocations. */
async function awaitReports({ servers, crowd: { totals }, jobs, pids }: Run, meter: () => number[]): Promise<void> {
  const beganMs = performance.now();
  let [printedMs, advancedMs, reported] = [beganMs, beganMs, 0];
  while (totals.reported < jobs * ALLOCATIONS_PER_JOB) {
    await sleep(100);
    const nowMs = performance.now();
    if (totals.reported > reported) [advancedMs, reported] = [nowMs, totals.reported];
    if (nowMs - advancedMs > STALLED_MS) throw new Error(`the run has stalled at ${reported} allocations`);
    if (nowMs - printedMs < PROGRESS_MS) continue;
    printedMs = nowMs;
    const cpu = meter().map((usedMs) => Math.round(usedMs / 1000));
    const usage = `CPU ${cpu.join(" + ")} s, peak memory ${pids.map(peakMibOf).map(Math.round).join(" + ")} MiB`;
    process.stdout.write(`        ${Math.round((nowMs - beganMs) / 1000)} s: ${reported} running, ${usage}\n`);
    // If a stream was lost, some confirmations never arrive although their reports were written, so ask a server.
    if (totals.lostStreams > 0 && (await hasAll(servers[0], jobs))) return;
  }
}

/** Whether the server's own copy of the state has exactly the wanted number of running allocations for every job. */
async function hasAll({ agent }: RegionServer, jobs: number): Promise<boolean> {
  const listed = await agent.call<{ JobSummary: { Summary: { sleep?: { Running: number } } } }[]>("/v1/jobs?stale");
  return listed.filter((job) => job.JobSummary.Summary.sleep?.Running === ALLOCATIONS_PER_JOB).length === jobs;
}
