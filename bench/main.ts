/**
 * Runs `npm run bench -- [name …]`. Most results are ratios of two measurements from the same run, so that the speed of
 * the machine matters little. Each is printed with its median, its range and its goal.
 */
import { parseArgs } from "node:util";
import { access } from "./access.ts";
import { c2mCore, c2mGoals } from "./c2m/core.ts";
import { c2m } from "./c2m/region.ts";
import { commits } from "./commits.ts";
import { federation } from "./federation.ts";
import { jobspec } from "./jobspec.ts";
import { liveTemplates } from "./live-templates.ts";
import { run as logCommits } from "./log-commits.ts";
import { run as logRecovery } from "./log-recovery.ts";
import { mesh } from "./mesh.ts";
import { meshAgent } from "./mesh-agent.ts";
import { agentStart, memory, start, version } from "./processes.ts";
import { run as raftEntries } from "./raft-entries.ts";
import { raftSeeds } from "./raft-seeds.ts";
import { regionCommits } from "./region/commits.ts";
import { regionHeartbeats } from "./region/heartbeats.ts";
import { regionVariables } from "./region/variables.ts";
import { schedulerRates } from "./scheduler/rates.ts";
import { schedulerSteps } from "./scheduler/steps.ts";
import { slowClients } from "./store/slow-clients.ts";
import { store, waitingQueries } from "./store/store.ts";
import { tasks } from "./tasks.ts";
import { run as template } from "./template.ts";
import { ui } from "./ui.ts";

const write = (line: string): void => void process.stdout.write(`${line}\n`);

const { values, positionals } = parseArgs({ options: { scale: { type: "string" } }, allowPositionals: true });
const scale = Number(values.scale ?? 1);
if (!(scale > 0 && scale <= 1)) {
  process.stderr.write("--scale is the share of the jobs and nodes that c2m and store use, above 0 and at most 1\n");
  process.exit(2);
}

const benches = new Map<string, () => Promise<boolean>>(
  Object.entries({
    "c2m-core": () => c2mCore({ jobs: 2000, nodes: 6100, goals: c2mGoals }),
    // CI runs this on a machine that is busy with other work, so only processor times have goals. The run needs a
    // warm-up because JIT compilation is a fixed cost, which would weigh twenty times as much as in the full run.
    "c2m-core-short": () => c2mCore({ jobs: 100, nodes: 305, warmUpJobs: 20, goals: { cpuMs: 0.1, turnMs: 100 } }),
    c2m: () => c2m(scale),
    "c2m-short": () => c2m(1 / 50),
    "region-commits": regionCommits,
    "region-variables": regionVariables,
    "region-heartbeats": regionHeartbeats,
    "store-state": () => store(scale),
    "store-queries": waitingQueries,
    "slow-clients": slowClients,
    federation,
    access,
    commits,
    "scheduler-rates": async () => schedulerRates(),
    "scheduler-steps": async () => schedulerSteps(),
    version,
    "agent-start": agentStart,
    start,
    memory,
    tasks,
    jobspec,
    ui,
    mesh,
    "mesh-agent": meshAgent,
    template: async () => template(write),
    templates: liveTemplates,
    "raft-entries": async () => raftEntries(write),
    "raft-seeds": raftSeeds,
    "log-commits": () => logCommits(write),
    "log-recovery": async () => logRecovery(write),
  }),
);

/** Names that stand for several benchmarks. */
const families = new Map([
  ["region", ["region-commits", "region-variables", "region-heartbeats"]],
  ["store", ["store-state", "store-queries"]],
  ["scheduler", ["scheduler-rates", "scheduler-steps"]],
]);

const names = positionals.flatMap((name) => families.get(name) ?? [name]);
const unknown = names.filter((name) => !benches.has(name));
if (unknown.length > 0) {
  process.stderr.write(
    `unknown benchmark ${unknown.join(", ")}; the benchmarks are ${[...families.keys(), ...benches.keys()].join(", ")}\n`,
  );
  process.exit(2);
}

async function runAll(wanted: readonly string[]): Promise<boolean> {
  let isMet = true;
  for (const name of wanted) isMet = (await (benches.get(name) as () => Promise<boolean>)()) && isMet;
  return isMet;
}

process.exitCode = (await runAll(names.length > 0 ? names : [...benches.keys()])) ? 0 : 1;
