import type { SimArguments } from "./arguments.ts";
import { exitCodes, type SimOutput } from "./output.ts";
import { History, type Tally } from "./scheduler/history.ts";

/** Compares the scheduler with its model on random histories, until they disagree. */
export function runScheduler(args: SimArguments, output: SimOutput): number {
  const [from, count] = args.seed === undefined ? [args.from, args.seeds] : [args.seed, 1];
  const tally: Tally = { plans: 0, placed: 0, stopped: 0, updated: 0, evicted: 0, waiting: 0, devices: 0 };
  const note = (event: string, details: unknown): void => output.write(`${event}: ${JSON.stringify(details)}\n`);
  for (let seed = from; seed < from + count; seed++) {
    const disagreement = new History(seed, tally, args.verbose ? note : undefined).run();
    if (disagreement === undefined) continue;
    output.write(`seed ${seed}: ${disagreement}\nnpm run sim -- scheduler --seed ${seed} -v\n`);
    return exitCodes.safety;
  }
  const counts = Object.entries(tally).map(([name, number]) => `${number} ${name}`);
  output.write(
    args.json ? `${JSON.stringify(tally)}\n` : `${count} histories agree with the model: ${counts.join(", ")}\n`,
  );
  return exitCodes.clean;
}
