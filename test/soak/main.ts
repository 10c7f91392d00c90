import { randomInt } from "node:crypto";
import { parseSoakArguments, type SoakArguments, usage } from "./arguments.ts";
import { unifiedCgroups } from "./cgroup-guest.ts";
import { clockGoingBack } from "./clock-fault.ts";
import { damagedIdentity, fullDisk } from "./disk-faults.ts";
import { hostileArchives, swappedLinks } from "./escape-faults.ts";
import { currentCommit, writeCounts, recordEvidence, type Tally } from "./evidence.ts";
import type { Fault } from "./fault.ts";
import { federation } from "./federation/fault.ts";
import { Figures } from "./figures.ts";
import { keepProcessorsBusy } from "./load.ts";
import { flippedByte, secondStart, truncatedLog } from "./log-faults.ts";
import { machine } from "./machine/fault.ts";
import { progressiveKills, progressiveUnderLoad } from "./progressive-fault.ts";
import { regionFaults, shortRegionFault } from "./region/faults.ts";
import { killedInRollout } from "./rollout-fault.ts";
import { secretsMatrix } from "./secrets-fault.ts";
import { takeover } from "./takeover.ts";
import { finishedWhileCutOff, forgottenRegion, replayingServer, stoppedAgent } from "./task-faults.ts";
import { abandonTrials, type Outcome, runTrial } from "./trials.ts";
import { rollingUpgrade } from "./upgrade-fault.ts";

/** The groups of faults. The option `-only` refers to them by number, counted from 1. */
const groups: readonly (readonly Fault[])[] = [
  [secondStart],
  [truncatedLog],
  [flippedByte],
  [forgottenRegion],
  [replayingServer],
  [stoppedAgent],
  [finishedWhileCutOff],
  [clockGoingBack],
  [damagedIdentity, fullDisk],
  [unifiedCgroups],
  [killedInRollout],
  [hostileArchives, swappedLinks],
  [takeover],
  [shortRegionFault],
  regionFaults,
  [rollingUpgrade],
  [secretsMatrix],
  [federation],
  [progressiveKills, progressiveUnderLoad],
  [machine],
];

/** The default number of concurrent trials. Trials mostly wait, so they can share the processors. */
const TRIALS_AT_ONCE = 3;
const SEED_END = 1_000_000;

function write(text: string): void {
  process.stdout.write(`${text}\n`);
}

function chosen(only: string | undefined): readonly Fault[] {
  if (only === undefined) return groups.flat().filter((fault) => !fault.isLong);
  if (only === "region") return regionFaults;
  return groups[Number(only) - 1] ?? groups.flat().filter((fault) => fault.name === only);
}

/** Runs every fault once before it repeats any of them, so that an interrupted run has tried as many as possible. */
async function runAll(
  faults: readonly Fault[],
  { times, kills, rounds, parallel, seed, only, minutes = Infinity }: SoakArguments,
): Promise<Tally> {
  const tally: Tally = { passed: 0, skipped: 0, failures: [], figures: new Figures() };
  const pending = Array.from({ length: times }, (_, repetition) =>
    faults.map((fault) => ({ fault, seed: seed + repetition })),
  ).flat();
  const endMs = performance.now() + minutes * 60_000;
  const lane = async (): Promise<void> => {
    for (let next = pending.shift(); next !== undefined; next = pending.shift()) {
      const startedMs = performance.now();
      if (startedMs > endMs) return;
      const figures = new Figures();
      const outcome = await runTrial(next.fault, next.seed, { kills, rounds, figures });
      note(tally, { ...next, kills, rounds }, outcome, performance.now() - startedMs);
      if (figures.describe()) write(`  ${figures.describe()}`);
      if (outcome.type === "passed") tally.figures.add(figures);
    }
  };
  // A single takeover trial already keeps the processors busy.
  const lanes = parallel ?? (only === takeover.name ? 1 : TRIALS_AT_ONCE);
  await Promise.all(Array.from({ length: lanes }, lane));
  return tally;
}

interface Trial extends Pick<SoakArguments, "seed" | "kills" | "rounds"> {
  readonly fault: Fault;
}

function note(tally: Tally, { fault, seed, kills, rounds }: Trial, outcome: Outcome, tookMs: number): void {
  const { name, what } = fault;
  write(`${outcome.type.padEnd(7)} ${name} (seed ${seed}, ${(tookMs / 1000).toFixed(1)} s)`);
  if (outcome.type === "passed") tally.passed++;
  if (outcome.type === "skipped") {
    tally.skipped++;
    write(`  ${outcome.reason}`);
  }
  if (outcome.type === "failed") {
    const lines = [
      `${name} with seed ${seed}: ${what}`,
      `logs:   ${outcome.folder}`,
      `repeat: npm run soak -- faults -only ${name} -seed ${seed} -times 1 -kills ${kills}${rounds === undefined ? "" : ` -rounds ${rounds}`}`,
      outcome.reason,
    ];
    const text = lines.join("\n").replaceAll("\n", "\n    ");
    tally.failures.push({ summary: `${name} with seed ${seed}: ${outcome.reason.split("\n")[0]}`, text });
    write(text);
  }
}

async function main(argv: readonly string[]): Promise<number> {
  const parsed = parseSoakArguments(argv, () => randomInt(1, SEED_END));
  const faults = parsed.ok ? chosen(parsed.value.only) : [];
  if (!parsed.ok || faults.length === 0) {
    const names = groups.map((group, at) => `  ${at + 1}  ${group.map((fault) => fault.name).join(", ")}`);
    process.stderr.write(`${parsed.ok ? "no such fault" : parsed.failure.message}\n\n${usage}\n${names.join("\n")}\n`);
    return 2;
  }
  const { isShort, seed, times, kills, only } = parsed.value;
  write(`${faults.length} faults, each ${times} times, from seed ${seed}`);
  const what = only === takeover.name ? `${only} with ${kills} kills in each trial` : (only ?? "all faults");
  const run = isShort ? undefined : { started: new Date(), commit: currentCommit(), what, seed };
  // These faults need no artificial load. They start many agents or an emulator, or run in a tight loop.
  const busy = [
    shortRegionFault,
    ...regionFaults,
    killedInRollout,
    rollingUpgrade,
    takeover,
    unifiedCgroups,
    swappedLinks,
    secretsMatrix,
    federation,
    machine,
  ];
  const isBusy = faults.every((fault) => busy.includes(fault));
  const load = run && !isBusy ? keepProcessorsBusy() : undefined;
  const tally = await runAll(faults, parsed.value);
  load?.[Symbol.dispose]();
  const { passed, skipped, failures } = tally;
  if (run) recordEvidence(run, tally);
  const countsFile = process.env["DROVER_COUNTS_FILE"];
  if (countsFile) writeCounts(countsFile, tally);
  write(`\nsoak: ${passed} trials passed, ${failures.length} failed, ${skipped} skipped`);
  return failures.length === 0 ? 0 : 1;
}

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.on(signal, () => {
    abandonTrials();
    process.exit(1);
  });
}
process.exitCode = await main(process.argv.slice(2));
