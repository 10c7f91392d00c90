import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SimArguments } from "./arguments.ts";
import { runFederation } from "./federation/run.ts";
import { drawFederation } from "./federation/scenario.ts";
import { currentCommit, exitCodes, FAILURE_FOLDER, type SimOutput } from "./output.ts";
import { type RegionResult, runScenario } from "./region/run.ts";
import { drawScenario, type Shrinkable } from "./region/scenario.ts";
import { shrinkScenario } from "./region/shrink.ts";

const TAIL_LINES = 200;
const PROGRESS_SEEDS = 500;

interface Simulation<Scenario extends Shrinkable = Shrinkable> {
  draw(seed: number): Scenario;
  run(scenario: Scenario, print?: (line: string) => void): Promise<RegionResult>;
}

function simulationOf({ command }: SimArguments): Simulation {
  return command === "federation"
    ? { draw: drawFederation, run: runFederation }
    : { draw: drawScenario, run: runScenario };
}

/** Runs the commands `region` and `federation`. */
export async function runRegions(args: SimArguments, output: SimOutput): Promise<number> {
  const scenario = onlyScenario(args);
  if (!scenario) return runMany(args, output);
  const result = await simulationOf(args).run(scenario, args.json ? undefined : (line) => output.write(`${line}\n`));
  output.write(args.json ? `${JSON.stringify(result)}\n` : `${sums([result])}\n${describe(result)}\n`);
  return conclude(result, args, output);
}

function onlyScenario(args: SimArguments): Shrinkable | undefined {
  const { script, seed } = args;
  if (script !== undefined) return (JSON.parse(readFileSync(script, "utf8")) as { scenario: Shrinkable }).scenario;
  return seed === undefined ? undefined : simulationOf(args).draw(seed);
}

async function runMany(args: SimArguments, output: SimOutput): Promise<number> {
  const endMs = performance.now() + (args.minutes ?? Infinity) * 60_000;
  const count = args.minutes !== undefined || args.untilFailure ? Infinity : args.seeds;
  const simulation = simulationOf(args);
  const results: RegionResult[] = [];
  const interrupt = new AbortController();
  const stop = (): void => interrupt.abort();
  process.once("SIGINT", stop);
  while (results.length < count && performance.now() < endMs && !interrupt.signal.aborted) {
    const result = await simulation.run(simulation.draw(args.from + results.length));
    results.push(result);
    if (args.json) output.write(`${JSON.stringify(result)}\n`);
    else if (results.length % PROGRESS_SEEDS === 0) output.write(`  … ${results.length} seeds\n`);
    if (result.failure) break;
  }
  process.off("SIGINT", stop);
  const last = results.at(-1);
  if (last?.failure) return conclude(last, args, output);
  const { user, system } = process.cpuUsage();
  const cost = `${((user + system) / 1e6 / results.length).toFixed(3)} s of processor time each`;
  if (!args.json)
    output.write(`${sums(results)}\n${results.length} seeds, ${cost}, 0 violations at commit ${currentCommit()}\n`);
  return results.some(({ counts }) => counts["placements"] && counts["faults"]) ? exitCodes.clean : exitCodes.void;
}

function sums(results: readonly RegionResult[]): string {
  const totals = new Map<string, number>();
  for (const { counts } of results)
    for (const [what, count] of Object.entries(counts)) totals.set(what, (totals.get(what) ?? 0) + count);
  const line = (isFault: boolean): string =>
    [...totals.keys()]
      .filter((what) => what.startsWith("fault ") === isFault)
      .sort()
      .map((what) => `${totals.get(what)} ${what.replace("fault ", "")}`)
      .join(", ");
  return `${line(false)}\nfaults: ${line(true)}`;
}

function describe({ seed, failure, hash }: RegionResult): string {
  return `seed ${seed}: ${failure ? `${failure.type}: ${failure.message}` : "no violation"}; trace ${hash.toString(16)}`;
}

async function conclude({ seed, failure }: RegionResult, args: SimArguments, output: SimOutput): Promise<number> {
  if (failure && !args.json && args.script === undefined)
    await saveSmaller(simulationOf(args).draw(seed), failure.oracle, args, output);
  return exitCodes[failure?.type ?? "clean"];
}

async function saveSmaller(whole: Shrinkable, oracle: string, args: SimArguments, output: SimOutput): Promise<void> {
  const [{ command, mutant }, simulation] = [args, simulationOf(args)];
  output.write(`seed ${whole.seed} fails the check "${oracle}"; looking for a smaller run that fails it too\n`);
  const { scenario, attempts } = await shrinkScenario(whole, oracle, (smaller) => simulation.run(smaller));
  const lines: string[] = [];
  const result = await simulation.run(scenario, (line) => lines.push(line));
  const [file, commit] = [join(FAILURE_FOLDER, `${command}-${whole.seed}.json`), currentCommit()];
  mkdirSync(FAILURE_FOLDER, { recursive: true });
  writeFileSync(file, `${JSON.stringify({ commit, mutant, failure: result.failure, scenario }, undefined, 1)}\n`);
  const sizes = (["conditions", "faults", "chores"] as const).map(
    (list) => `${whole[list].length} → ${scenario[list].length} ${list}`,
  );
  output.write(
    `${lines.slice(-TAIL_LINES).join("\n")}\n${describe(result)}\nshrunk in ${attempts} runs: ${sizes.join(", ")}\n`,
  );
  output.write(
    `npm run sim -- ${command} --script ${file}${mutant === undefined ? "" : ` --mutant ${mutant}`}   # commit ${commit}\n`,
  );
}
