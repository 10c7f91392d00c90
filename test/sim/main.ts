import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { parseSimArguments, type SimArguments, usage } from "./arguments.ts";
import { federationFaults } from "./federation/scenario.ts";
import { mutants } from "./mutants/patches.ts";
import { faultKinds } from "./raft/swarm.ts";
import { exitCodes, type SimOutput } from "./output.ts";
import { regionFaults } from "./region/scenario.ts";

const output: SimOutput = { write: (text) => void process.stdout.write(text) };

// If the reader of the output has read enough (such as `| head`), it closes the pipe. That is not a failure.
process.stdout.on("error", () => process.exit(exitCodes.clean));

/** Runs the same command again in a new process, with a loader that changes the code for this mutant. */
function runMutant(name: string, args: readonly string[]): number {
  if (!mutants.some((mutant) => mutant.name === name)) {
    output.write(`no mutant is called ${name}; --list-mutants names them\n`);
    return exitCodes.usage;
  }
  const register = new URL("./mutants/main.js", import.meta.url).href;
  const main = fileURLToPath(import.meta.url);
  const env = { ...process.env, DROVER_MUTANT: name };
  const { status } = spawnSync(process.execPath, ["--import", register, main, ...args], { stdio: "inherit", env });
  return status ?? exitCodes.crash;
}

function listMutants(): number {
  for (const { name, row, what } of mutants) output.write(`${name.padEnd(28)} ${row.padEnd(10)} ${what}\n`);
  return exitCodes.clean;
}

/** Tests a small log with a power failure at every disk operation. */
async function runLog(): Promise<number> {
  const { runCrashPoints } = await import("./log/crash-points.ts");
  const { points, violation } = runCrashPoints();
  output.write(`${points} power failures: ${violation ?? "nothing that was confirmed is lost"}\n`);
  return violation === undefined ? exitCodes.clean : exitCodes.safety;
}

async function runProgressive({ command, seeds, seed, from }: SimArguments): Promise<number> {
  const report =
    command === "progressive"
      ? (await import("./progressive/verdicts.ts")).reportVerdicts
      : (await import("./progressive/regions.ts")).reportRegions;
  return (await report(output, seed === undefined ? seeds : 1, seed ?? from)) ? exitCodes.clean : exitCodes.safety;
}

async function tour(args: SimArguments): Promise<number> {
  const { isDeterministic, runRaft } = await import("./raft-command.ts");
  output.write(usage);
  output.write("\nThe tour: three kinds of worlds, ten seconds each at most.\n");
  for (const profile of ["plain", "membership", "disk"] as const) {
    output.write(`\n${profile}: ${profileWords[profile]}\n`);
    const code = await runRaft({ ...args, command: "raft", profile, minutes: 8 / 60 }, output);
    if (code !== exitCodes.clean) return code;
  }
  const isSame = [1, 2, 3].every((seed) => isDeterministic(seed, "plain"));
  output.write(`\nthe same seed twice: ${isSame ? "equal traces" : "DIFFERENT TRACES"}\n`);
  output.write("next: npm run sim -- raft --profile plain --mutant noLogCheck\n");
  return isSame ? exitCodes.clean : exitCodes.safety;
}

const profileWords = {
  plain: "3 to 5 voters, crashes, loss, partitions, pauses, slow disks, clocks at different speeds",
  membership: "members come and go, disks are wiped, snapshots every few entries",
  disk: "the real log on a simulated disk: torn writes, lost caches, flipped bits",
};

async function main(argv: readonly string[]): Promise<number> {
  const parsed = parseSimArguments(argv);
  if (!parsed.ok) {
    output.write(parsed.failure.message === "" ? usage : `${parsed.failure.message}\n\n${usage}`);
    return exitCodes.usage;
  }
  const args = parsed.value;
  if (args.listMutants) return listMutants();
  if (args.listFaults) {
    const ofRegions = args.command === "region" ? regionFaults : undefined;
    output.write(`${(args.command === "federation" ? federationFaults : (ofRegions ?? faultKinds)).join("\n")}\n`);
    return exitCodes.clean;
  }
  if (args.mutant !== undefined && process.env["DROVER_MUTANT"] === undefined) return runMutant(args.mutant, argv);
  return simulate(args);
}

/** Loads only the requested simulation, because loading all of them takes longer than a typical mutant run. */
async function simulate(args: SimArguments): Promise<number> {
  if (args.command === "tour") return tour(args);
  if (args.command === "raft") return (await import("./raft-command.ts")).runRaft(args, output);
  if (args.command === "gossip") return (await import("./gossip-command.ts")).runGossip(args, output);
  if (args.command === "region" || args.command === "federation")
    return (await import("./region-command.ts")).runRegions(args, output);
  if (args.command === "log") return runLog();
  if (args.command === "deployment") return (await import("./deployment-command.ts")).runDeployments(args, output);
  if (args.command === "operations") return (await import("./operations-command.ts")).runOperations(args, output);
  if (args.command === "scheduler") return (await import("./scheduler-command.ts")).runScheduler(args, output);
  if (args.command === "progressive" || args.command === "progressive-regions") return runProgressive(args);
  if (args.command === "autoscaler") return (await import("./autoscaler/curves.ts")).runCurves(args, output);
  if (args.command === "canary")
    return (await import("./canary/report.ts")).writeReports(output, args.seeds, args.from)
      ? exitCodes.clean
      : exitCodes.safety;
  return (await import("./exhaustive-command.ts")).runExhaustive(args, output);
}

process.exitCode = await main(process.argv.slice(2));
