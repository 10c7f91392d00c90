import type { SimArguments } from "./arguments.ts";
import { runScenario, shrink } from "./operations/run.ts";
import { drawScenario } from "./operations/scenario.ts";
import { exitCodes, type SimOutput } from "./output.ts";

/** Runs scenarios by seed until a check fails, and then prints the smallest scenario that still fails it. */
export async function runOperations(args: SimArguments, output: SimOutput): Promise<number> {
  const [from, count] = args.seed === undefined ? [args.from, args.seeds] : [args.seed, 1];
  const print = (line: string): void => output.write(`${line}\n`);
  for (let seed = from; seed < from + count; seed++) {
    const violation = await runScenario(drawScenario(seed), args.verbose ? print : undefined);
    if (!violation) continue;
    const smallest = await shrink(drawScenario(seed), violation.check);
    print(`seed ${seed} shrinks to ${JSON.stringify(smallest)}`);
    print(`${violation.check}: ${(await runScenario(smallest, print))?.message}`);
    print(`npm run sim -- operations --seed ${seed} -v`);
    return exitCodes.safety;
  }
  print(`${count} seeds: every check held`);
  return exitCodes.clean;
}
